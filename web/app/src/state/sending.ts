// Sends through the SDK's model, and tells the user how that goes.
import type { MessageContent } from "@rookery/client/chats";
import { isAmendment, marksId, waitsForRecipient, type Amendment, type Attachment, type Message } from "../../../client/src/internal";
import { describeError } from "../text/errors";
import { t } from "../text/language";
import { toast } from "../ui/toast";
import { blocked } from "./blocked";
import { chatTitle, parts, timelineOf } from "./chats";
import { keyedSignals } from "./keyed";
import { client } from "./session";

export type { Attachment };

/** The fraction of an upload that is done, by message id. */
export const uploadProgress = keyedSignals<number | undefined>(() => undefined);

/** Counts the messages that the user has sent to a conversation from this tab. */
export const sendCount = keyedSignals(() => 0);

/**
 * Calls `send`, and then increments the chat's `sendCount`. Throws if the recipient is blocked, which can happen if a
 * dialog was opened, or a message first sent, before the block.
 */
async function counted<T>(chat: string, send: () => Promise<T>): Promise<T> {
  if (blocked.peek().includes(chat)) throw new Error(t("You have blocked this user."));
  const result = await send();
  sendCount(chat).value++;
  return result;
}

/** Resolves to the message's id. */
export const send = (chat: string, content: MessageContent, replyTo?: string, onSaved?: () => void) => counted(chat, () => timelineOf(chat).send(content, { replyTo, onSaved }));
export const retry = ({ chat, id }: Message) => counted(chat, () => timelineOf(chat).retry(id));
export const sendFile = (chat: string, { file, name = "", ...details }: Attachment, replyTo?: string, onSaved?: () => void) =>
  counted(chat, () => timelineOf(chat).sendFile(file, { ...details, name, replyTo, onSaved }));
export const forward = (messages: Message[], to: string) => counted(to, () => parts().sender.forward(messages, to));
export const sendCopy = (message: Message) => counted(message.chat, () => parts().sender.sendCopy(message));
/** Sends a change that a timeline refuses: an admin's removal, a custom message's new data, or a lost change once more. */
export const sendChange = (target: Message, change: Amendment) => parts().sender.amend(target, change);
export const settleRefusedChanges = (chat: string, decision: "send" | "discard") => parts().sender.settleRefusedChanges(chat, decision);
export const isStoring = () => parts().sender.storing;

/** Deletes a message from this device, the vault and the user's history on the server, and stops its upload. */
export const removeMessage = ({ chat, id }: Message) => timelineOf(chat).deleteForMe(id);

export function startSending(): void {
  const { sender } = parts();
  sender.held.fitVideo = async (...args) => (await import("../video/fit")).fitVideo(...args);
  sender.held.progress.add(({ id, done }) => (uploadProgress(id).value = done));
  // The tab that was uploading may have been closed.
  addEventListener("focus", () => sender.held.resume());
  client().on("failed", ({ message, error }) => {
    if (waitsForRecipient(message, error) || !isAmendment(message.content) || message.replyTo === marksId) return;
    toast(t("Your change to a message was not sent. {reason}", { reason: describeError(error) }), true);
  });
  client().on("delayed", ({ conversation, error }) => {
    if (error.reason === "unchecked" || error.code === "mailbox_full") toast(t("Messages to {name} are waiting. {reason}", { name: chatTitle(conversation), reason: describeError(error) }));
  });
  client().on("error", ({ error }) => {
    if (error.reason === "storage_full") return; // it has a banner
    if (error.code === "handler" || error.code === "store") toast(t("New messages cannot be saved. {reason}", { reason: describeError(error) }), true);
  });
}
