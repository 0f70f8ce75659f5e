// What both sides see of a message that could not be decrypted.
import { RookeryError } from "@rookery/client";
import { useState } from "preact/hooks";
import { write } from "../history/database";
import { isGroup, type Message } from "../history/model";
import { nameOf } from "../state/people";
import { sendCopy } from "../state/sending";
import { client, me, requireConnection } from "../state/session";
import { listUsers } from "../text/describe";
import { isolate } from "../text/format";
import { confirm } from "../ui/Dialog";
import { attempt, toast } from "../ui/toast";
import { showEncryption } from "./marks";
import { checkLock, deviceStatus } from "./state";

export function whoCouldNotRead({ unreadableFor = [] }: Message): string {
  return `${listUsers(unreadableFor, { me: me(), nameOf })} could not read this message`;
}

/** Tells the sender who could not read a message, and offers to send it again. */
export function Unreadable({ message }: { message: Message }) {
  const [busy, setBusy] = useState(false);
  const run = () => {
    setBusy(true);
    attempt(sendAgain(message).finally(() => setBusy(false)));
  };
  const offered = !message.copied && message.body.type !== "raw";
  return (
    <p class="failure">
      {whoCouldNotRead(message)}. {message.copied && "You sent it as a new message."}
      {offered && <button type="button" class="link-button" disabled={busy} onClick={run}>Send again</button>}
    </p>
  );
}

async function sendAgain(message: Message): Promise<void> {
  requireConnection();
  // The client has kept the text from before the edit.
  if (message.editOrder !== undefined) return offerCopy(message, "This message was edited, so it cannot be sent again in its place.");
  const refused: string[] = [];
  for (const user of message.unreadableFor ?? []) {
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
  if (refused.length === 0) return toast("The message was sent again.");
  await offerCopy(message, `This device cannot send the original to ${listUsers(refused, { me: me(), nameOf })} again.`);
}

async function offerCopy(message: Message, why: string): Promise<void> {
  const { chat, id, replyTo } = message;
  if (!(await confirm("Send it as a new message?", `${why}${isGroup(chat) ? " All members get the new message." : ""}`, "Send as new message", "primary"))) return;
  await sendCopy(message, chat, replyTo);
  await write(async (writer) => {
    const stored = await writer.get(chat, id);
    if (stored) await writer.put({ ...stored, copied: true });
  });
}

/** Tells the reader of a placeholder what happens next. */
export function Outlook({ message: { from } }: { message: Message }) {
  const sender = from === me() ? "Your other device" : isolate(nameOf(from));
  const first = deviceStatus.value?.approved === false ? "Approve this device first. " : "";
  return <p class="hint outlook">{first}{sender} is asked to send it again, and it then appears here.</p>;
}
