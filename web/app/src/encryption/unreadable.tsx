// What both sides see of a message or a change that its recipient could not read.
import { RookeryError } from "@rookery/client";
import { useState } from "preact/hooks";
import { closeReports, isContent, isGroup, lostChanges, pollOf, textOf, timerAt, type Amendment, type Message, type SentChange } from "../../../client/src/internal";
import { write } from "../history/database";
import { chatOf } from "../state/chats";
import { wantedMessage } from "../state/navigation";
import { nameOf } from "../state/people";
import { sendChange, sendCopy } from "../state/sending";
import { client, me, requireConnection } from "../state/session";
import { listUsers } from "../text/describe";
import { t } from "../text/language";
import { Action } from "../ui/banner";
import { confirm } from "../ui/Dialog";
import { attempt, toast } from "../ui/toast";
import { showEncryption } from "./marks";
import { openReport, whoCouldNotRead, withoutBots } from "./reports";
import { checkLock, deviceStatus } from "./state";

/** Tells the sender who could not read a message, or that no device got it, and offers to send it again. */
export function Unreadable({ message, unconfirmed }: { message: Message; unconfirmed: boolean }) {
  const [busy, setBusy] = useState(false);
  const run = () => {
    setBusy(true);
    attempt(sendAgain(message).finally(() => setBusy(false)));
  };
  const reason = unconfirmed ? t("May not have arrived: the server was restored from a backup") : t("Not delivered");
  const offered = !message.copied && isContent(message.body) && message.body.type !== "raw";
  return (
    <p class="failure">
      {message.unreadableFor?.length ? whoCouldNotRead(message) : reason}. {message.copied && t("You sent it as a new message.")}
      {offered && <button type="button" class="link-button" disabled={busy} onClick={run}>{t("Send again")}</button>}
    </p>
  );
}

async function sendAgain(message: Message): Promise<void> {
  requireConnection();
  const { chat, unreadableFor = [] } = message;
  // A copy cannot be a duplicate for a user who never got the original.
  if (unreadableFor.length === 0) return isGroup(chat) ? offerCopy(message, t("The original expired before every member had it.")) : copy(message);
  // The client has kept the text from before the edit.
  if (message.editOrder !== undefined) return offerCopy(message, t("This message was edited, so it cannot be sent again in its place."));
  const refused: string[] = [];
  for (const user of unreadableFor) {
    try {
      await client().encryption.sendAgain(message.id, user);
    } catch (error) {
      const reason = error instanceof RookeryError && error.reason;
      if (reason === "safety_number_changed") {
        void checkLock(user);
        return showEncryption(user);
      }
      if (reason !== "cannot_resend") throw error;
      refused.push(user);
    }
  }
  if (refused.length === 0) {
    await write(async (writer) => closeReports(await writer.chat(chat), message.id));
    return toast(t("The message was sent again."));
  }
  await offerCopy(message, t("This device cannot send the original to {names} again.", { names: listUsers(refused, { me: me(), nameOf }) }));
}

async function offerCopy(message: Message, why: string): Promise<void> {
  const text = `${why}${isGroup(message.chat) ? ` ${t("All members get the new message.")}` : ""}`;
  if (await confirm(t("Send it as a new message?"), text, t("Send as new message"), "primary")) await copy(message);
}

async function copy(message: Message): Promise<void> {
  const { chat, id, body } = message;
  // A copy of a timer must not undo a later one.
  await sendCopy(body.type === "timer" ? { ...message, body: { ...body, seconds: timerAt(chatOf(chat)) } } : message);
  await write(async (writer) => {
    closeReports(await writer.chat(chat), id);
    const stored = await writer.get(chat, id);
    if (stored) await writer.put({ ...stored, copied: true });
  });
}

/** Tells the sender who lacks an edit, a deletion, a reaction or a vote, and offers to send it again. */
export function LostChanges({ message }: { message: Message }) {
  return lostChanges(chatOf(message.chat), message, me()).map(({ id, type, unreadableFor }) => {
    const users = unreadableFor && withoutBots(unreadableFor);
    if (users?.length === 0) return null;
    return (
      <p key={id} class="failure">
        {users ? whoLacksChange(type, users, message) : t("Your change to this message was not delivered")}.{" "}
        <Action label={t("Send again")} run={() => attempt(sendChange(message, currentChange(type, message)))} />
      </p>
    );
  });
}

function whoLacksChange(type: SentChange["type"], users: string[], message: Message): string {
  const names = listUsers(users, { me: me(), nameOf });
  if (type === "edit") return t("{names} could not read your edit", { names });
  if (type === "delete") return t("{names} could not read your deletion, and may still see the message", { names });
  return pollOf(message) ? t("{names} could not read your vote", { names }) : t("{names} could not read your reaction", { names });
}

/** A change is sent again as a new one. That works on any device, and alters nothing for those who have it. */
function currentChange(type: SentChange["type"], { body, reactions }: Message): Amendment {
  if (type === "edit") return { type, text: textOf(body), ...(body.type === "text" && body.custom && { custom: body.custom }) };
  return type === "delete" ? { type } : { type, emoji: reactions?.find(({ user }) => user === me())?.emoji ?? "" };
}

/** Leads to a report that newer messages may have pushed out of sight. */
export function ReportBar({ chat }: { chat: string }) {
  const report = openReport(chatOf(chat));
  if (!report) return null;
  const dismiss = () => write(async (writer) => void delete (await writer.chat(chat)).openReports);
  return (
    <div class="banner wrapping">
      <span>{report.text}</span>
      <Action label={t("Show in the chat")} run={() => (wantedMessage.value = report.target)} />
      <Action label={t("Dismiss")} run={() => attempt(dismiss())} />
    </div>
  );
}

/** Tells the reader of a placeholder what happens next. */
export function Outlook({ message: { from } }: { message: Message }) {
  const asked = from === me()
    ? t("Your other device is asked to send it again. It appears here if the sending device still has it.")
    : t("{name} is asked to send it again. It appears here if the sending device still has it.", { name: nameOf(from) });
  const first = deviceStatus.value?.approved === false ? `${t("Approve this device first.")} ` : "";
  return <p class="hint outlook">{first}{asked}</p>;
}
