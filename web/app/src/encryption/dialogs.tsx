// The dialogs that approve devices and compare safety numbers.
import { useRef, useState } from "preact/hooks";
import { isGroup } from "../../../client/src/internal";
import { Check, copy, Form, Pending, useLoad } from "../panels/parts";
import { QrCode } from "../panels/QrCode";
import { askForKey } from "../recovery/beginRestore";
import { vault } from "../recovery/state";
import { appUrl, site } from "../site";
import { chatOf, isChannel } from "../state/chats";
import { nameOf } from "../state/people";
import { client, may, me, requireConnection } from "../state/session";
import { describeDeviceProblem, describeError } from "../text/errors";
import { formatMoment } from "../text/format";
import { isolate, plural, t } from "../text/language";
import { rich } from "../text/rich";
import { beginSending, sendTimers } from "../transfer/send";
import { closeDialog, confirm, Dialog } from "../ui/Dialog";
import { attempt, toast } from "../ui/toast";
import { deviceStatus, lockOf, trustChanged, trustChanges } from "./state";

/** With `help`, it first asks for another device, so that a user without one need not read past the code. */
export function ThisDevice({ help = false }: { help?: boolean }) {
  const { approved, code, problem } = deviceStatus.value ?? {};
  const [asking, setAsking] = useState(help);
  const reset = async () => {
    const instead = vault.peek()?.exists ? ` ${t("Your recovery key would avoid all of that.")}` : "";
    const text = t("This logs out your other devices, which erase their chats. Your earlier messages stay unreadable here, and your contacts see that your safety number has changed.") + instead;
    if (!(await confirm(t("Reset your encryption?"), text, t("Reset")))) return;
    requireConnection();
    await client().encryption.reset();
    trustChanged();
  };
  if (approved) {
    return (
      <Dialog title={t("This device is approved")}>
        <p>{t("It can read and send encrypted messages.")}</p>
        <div class="actions"><button type="button" class="button primary" onClick={closeDialog}>{t("Done")}</button></div>
      </Dialog>
    );
  }
  const link = code && `${appUrl}/#/approve/${code}`;
  const recoverable = vault.value?.exists;
  const withoutDevice = (
    <div class="actions">
      {recoverable && <button type="button" class="button primary" onClick={askForKey}>{t("Use your recovery key")}</button>}
      <button type="button" class="button" onClick={() => attempt(reset())}>{recoverable && !code ? t("I have lost my recovery key") : t("I have lost my other devices")}</button>
    </div>
  );
  // Without a code, no other device could approve this one. The key makes the answer a new dialog, which takes the focus.
  if (asking && code) {
    return (
      <Dialog key="question" title={t("Do you still have another device?")}>
        <p>{t("A phone or computer on which you already use {app} can approve this one, and send it your chats.", { app: site.name })}</p>
        <div class="actions"><button type="button" class="button primary" onClick={() => setAsking(false)}>{t("Yes, show the code")}</button></div>
        <p>{recoverable ? t("If not, your recovery key brings back your chats.") : t("If not, you can start again on this device. You keep your name and your groups, but not your earlier messages.")}</p>
        {withoutDevice}
      </Dialog>
    );
  }
  return (
    <Dialog title={t("Approve this device")}>
      {recoverable && !code && !problem ? (
        <p>{t("Until you approve it, this device cannot read or send encrypted messages. You have no other device that could approve it, but your recovery key does.")}</p>
      ) : (
        <>
          <p>{t("Until you approve it, this device cannot read or send encrypted messages. Open {app} on a device that you already use, and check that it shows this code:", { app: site.name })}</p>
          {code ? <p class="code">{code}</p> : <p class="error-text">{problem ? describeDeviceProblem(problem) : t("The code needs a connection to the server.")}</p>}
          <p class="hint">{t("In the web app, choose Review. In the terminal, type /approve and the code.")}</p>
          {link && (
            <>
              <QrCode link={link} />
              <p class="hint">{t("Or scan this with the camera of a phone on which you are logged in.")} <button type="button" class="link-button" onClick={() => void copy(link)}>{t("Copy link")}</button></p>
            </>
          )}
        </>
      )}
      {withoutDevice}
    </Dialog>
  );
}

/** A link only chooses among the devices that wait. The user still has to approve. */
export function ApprovalLink({ code }: { code: string }) {
  const status = useLoad(() => client().encryption.status(), [trustChanges.value]);
  // The device stops waiting before its history is sent.
  const found = useRef<{ device: number; code: string } | undefined>(undefined);
  found.current ??= status.value?.waiting.find((waiting) => waiting.code === code);
  if (found.current) return <NewDevice {...found.current} byLink />;
  return (
    <Dialog title={t("Approve a new device?")}>
      <Pending of={status} />
      {status.value && <p role="alert">{status.value.approved ? t("No device of yours waits with this code. It may be approved already, or belong to another account.") : t("Open this link on a device that is approved already.")}</p>}
    </Dialog>
  );
}

export function NewDevice({ device, code, byLink }: { device: number; code: string; byLink?: boolean }) {
  const linked = useLoad(() => client().account.devices()).value?.find((other) => other.device === device);
  // If the timers fail, the same button tries only those again.
  const approved = useRef(false);
  const approve = async (field: (name: string) => string) => {
    const withHistory = field("history") !== "";
    requireConnection();
    if (!approved.current) await client().encryption.approve(code);
    approved.current = true;
    trustChanged();
    try {
      if (withHistory) beginSending(device);
      else await sendTimers(device);
    } catch (error) {
      throw new Error(`${t("The device is approved, but the disappearing timers were not sent.")} ${describeError(error)}`, { cause: error });
    }
    closeDialog();
    toast(t("The device is approved."));
  };
  const unlink = async () => {
    await client().account.unlink(device);
    trustChanged();
    closeDialog();
    toast(t("The device is unlinked. If it was not yours, change your password."));
  };
  return (
    <Dialog title={t("Approve a new device?")}>
      <Form action={t("The codes match")} submit={approve}>
        <p>
          {rich("{device} has logged in to your account{when}. Approve it only if it is in front of you and shows this code. It can then read your messages.", {
          device: <b>{linked?.name || t("Device {device}", { device })}</b>,
          when: linked && ` (${formatMoment(linked.linkedAt)})`,
        })}
        </p>
        <p class="code">{code}</p>
        {byLink && <p class="caution">{t("If someone sent you this link or QR code, or another website showed it, do not approve. That person knows how to log in as you.")}</p>}
        <Check label={t("Send it my chat history")} name="history" checked />
      </Form>
      <button type="button" class="link-button error-text" onClick={() => attempt(unlink())}>{t("The codes differ, or it is not mine: unlink it")}</button>
    </Dialog>
  );
}

function whyPlain(chat: string): string {
  const problem = deviceStatus.value?.problem;
  if (isChannel(chat)) return t("Channels are never encrypted.");
  if (!may("encrypt")) return describeError({ reason: "encrypt" });
  if (problem) return describeDeviceProblem(problem);
  if (chatOf(chat)?.group?.memberCount === 1) return t("The group becomes encrypted with its first message or its next member, unless that is a bot.");
  return isGroup(chat)
    ? t("A member has no keys: a bot, or a user whose apps do not encrypt. The chat becomes encrypted when that changes.")
    : t("{name} has no keys: a bot, or a user whose apps do not encrypt. The chat becomes encrypted when that changes.", { name: nameOf(chat) });
}

export function ChatEncryption({ chat }: { chat: string }) {
  if (lockOf(chat) === "plain") {
    return <Dialog title={t("Not encrypted")}><p>{t("The server can read the messages of this chat.")} {whyPlain(chat)}</p></Dialog>;
  }
  if (!isGroup(chat) && chat !== me()) return <SafetyNumber user={chat} />;
  return (
    <Dialog title={t("End-to-end encrypted")}>
      <p>{isGroup(chat) ? t("Only the members’ approved devices can read new messages. To verify a member, open your chat with them and choose the lock.") : t("Only your approved devices can read these messages.")}</p>
    </Dialog>
  );
}

function SafetyNumber({ user }: { user: string }) {
  const safety = useLoad(async () => (requireConnection(), client().encryption.safety(user)), [trustChanges.value]);
  const name = isolate(nameOf(user));
  const { number, verified, changed, excluded = [] } = safety.value ?? {};
  const mark = (verified: boolean) => () => attempt(client().encryption.setVerified(user, number ?? "", verified).finally(trustChanged));
  return (
    <Dialog title={t("Safety number")}>
      <Pending of={safety} />
      {safety.value && !number && <p>{t("There is no safety number yet, because one of you has no keys.")}</p>}
      {number && (
        <>
          {changed && <p class="error-text">{t("This is not the number that you verified. {name} may have lost all devices, or someone else may be using the account.", { name })}</p>}
          <p>{t("Compare this number with the one that {name} sees, in person or on a call. If both are the same, no one else can read your chat.", { name })}</p>
          <p class="safety-number">{number.replace(/((?:\d+ ){3}\d+) /g, "$1\n")}</p>
          {excluded.length > 0 && <p class="hint">{plural(excluded.length, "{name} has {count} device without approval, which cannot read your messages.", "{name} has {count} devices without approval, which cannot read your messages.", { name })}</p>}
          <p role="status">{verified && !changed ? t("You have verified this number.") : t("You have not verified this number.")}</p>
          <div class="actions">
            {changed && <button type="button" class="button" onClick={mark(false)}>{t("Accept without verifying")}</button>}
            {verified && !changed ? (
              <button type="button" class="button" onClick={mark(false)}>{t("Clear verification")}</button>
            ) : (
              <button type="button" class="button primary" onClick={mark(true)}>{t("Mark as verified")}</button>
            )}
          </div>
        </>
      )}
    </Dialog>
  );
}
