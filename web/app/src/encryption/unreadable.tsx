// What both sides see of a message that its recipient could not read.
import { RookeryError } from "@rookery/client";
import { useState } from "preact/hooks";
import { write } from "../history/database";
import { isContent, isGroup, type Message } from "../history/model";
import { nameOf } from "../state/people";
import { sendCopy } from "../state/sending";
import { client, me, requireConnection } from "../state/session";
import { listUsers } from "../text/describe";
import { plural, t } from "../text/language";
import { confirm } from "../ui/Dialog";
import { attempt, toast } from "../ui/toast";
import { showEncryption } from "./marks";
import { checkLock, deviceStatus } from "./state";

export function whoCouldNotRead({ unreadableFor = [] }: Message): string {
  return plural(unreadableFor.length, "{names} could not read this message", "{names} could not read this message", { names: listUsers(unreadableFor, { me: me(), nameOf }) });
}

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
  if (refused.length === 0) return toast(t("The message was sent again."));
  await offerCopy(message, t("This device cannot send the original to {names} again.", { names: listUsers(refused, { me: me(), nameOf }) }));
}

async function offerCopy(message: Message, why: string): Promise<void> {
  const text = `${why}${isGroup(message.chat) ? ` ${t("All members get the new message.")}` : ""}`;
  if (await confirm(t("Send it as a new message?"), text, t("Send as new message"), "primary")) await copy(message);
}

async function copy(message: Message): Promise<void> {
  const { chat, id, replyTo } = message;
  await sendCopy(message, chat, replyTo);
  await write(async (writer) => {
    const stored = await writer.get(chat, id);
    if (stored) await writer.put({ ...stored, copied: true });
  });
}

/** Tells the reader of a placeholder what happens next. */
export function Outlook({ message: { from } }: { message: Message }) {
  const asked = from === me()
    ? t("Your other device is asked to send it again. It appears here if the sending device still has it.")
    : t("{name} is asked to send it again. It appears here if the sending device still has it.", { name: nameOf(from) });
  const first = deviceStatus.value?.approved === false ? `${t("Approve this device first.")} ` : "";
  return <p class="hint outlook">{first}{asked}</p>;
}
