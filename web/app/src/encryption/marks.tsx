// The signs of encryption in a conversation.
import { useComputed } from "@preact/signals";
import type { Protection } from "@rookery/client";
import { useEffect } from "preact/hooks";
import { isSuspect, type Message } from "../../../client/src/internal";
import { chatOf, everyChat } from "../state/chats";
import { client, me } from "../state/session";
import { describeWarning } from "../text/describe";
import { describeError } from "../text/errors";
import { t } from "../text/language";
import { Action } from "../ui/banner";
import { closeDialog, showDialog } from "../ui/Dialog";
import { Icon } from "../ui/Icon";
import { lazy } from "../ui/Panel";
import { attempt } from "../ui/toast";
import { ThisDevice } from "./DeviceBanner";
import { checkLock, deviceStatus, isRefusal, lockOf, showMemberNotices, trustChanged, trustChanges } from "./state";

const ChatEncryption = lazy(() => import("./dialogs").then((m) => m.ChatEncryption), closeDialog);

export function showEncryption(chat: string): void {
  showDialog(<ChatEncryption chat={chat} />);
}

/** Says whether the open conversation is encrypted, and keeps that up to date. */
export function LockButton({ chat }: { chat: string }) {
  const { encrypted, group } = chatOf(chat) ?? {};
  const noticed = useComputed(() => everyChat().flatMap(({ trustNotices }) => Object.values(trustNotices ?? {})).reduce((newest, { time }) => Math.max(newest, time), 0));
  useEffect(() => void checkLock(chat), [chat, encrypted, group?.encrypted, group?.memberCount, trustChanges.value]);
  // If the server cannot list the members now, the next connection tries again.
  useEffect(() => void showMemberNotices(chat).catch(() => undefined), [chat, noticed.value, trustChanges.value]);
  const lock = lockOf(chat);
  if (!lock || !client().encryption.enabled) return null;
  const label = lock === "plain" ? t("Not encrypted") : t("End-to-end encrypted");
  return (
    <button type="button" class={`lock ${lock}`} aria-label={label} title={label} onClick={() => showEncryption(chat)}>
      <Icon name={lock === "plain" ? "unlock" : "lock"} size={18} />
      {lock === "plain" && <span>{t("Not encrypted")}</span>}
    </button>
  );
}

/** Says why messages to a conversation are refused, and offers the remedy. */
export function Refusal({ chat }: { chat: string }) {
  const reason = lockOf(chat);
  if (!isRefusal(reason)) return null;
  if (reason === "encrypt") {
    return (
      <div class="banner wrapping" role="status" aria-label={t("Sending")}>
        <span>{t("This server no longer allows encryption. If you continue, it can read your new messages in this chat.")}</span>
        <Action label={t("Continue without encryption")} run={() => attempt(client().encryption.allowPlaintext(chat).then(trustChanged))} />
      </div>
    );
  }
  return (
    <div class="banner" role="status" aria-label={t("Sending")}>
      <span>{describeError({ reason })}</span>
      {reason === "device_not_approved" ? <Action label={deviceStatus.value?.code ? t("Show code") : t("What to do")} run={() => showDialog(<ThisDevice />)} /> : <Action label={t("Check it")} run={() => showEncryption(chat)} />}
    </div>
  );
}

export function Warning({ protection }: { protection: Protection | undefined }) {
  if (!isSuspect(protection)) return null;
  return (
    <p class="failure warning">
      <Icon name="alert" size={15} /> {t("{warning}. It may not be from this sender.", { warning: describeWarning(protection) })}
    </p>
  );
}

/** Marks a message from before its conversation was encrypted. */
export function PlainMark({ message: { chat, from, device, protection, state } }: { message: Message }) {
  const encrypted = useComputed(() => (lockOf(chat) ?? "plain") !== "plain").value;
  // The history from another device may not say how that device sent its own messages.
  const known = from !== me() || device === client().device;
  return encrypted && known && !protection && !state ? <Icon name="unlock" size={13} label={t("Sent without encryption")} /> : null;
}
