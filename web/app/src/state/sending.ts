// Sends through the SDK's model, and tells the user how that goes.
import { newId, type Content } from "@rookery/client";
import type { Attachment } from "../../../client/src/chats/sending/sender";
import type { Started } from "../../../client/src/chats/start";
import { isAmendment, marksId, waitsForRecipient, type Amendment, type Message } from "../history/model";
import { describeError } from "../text/errors";
import { t } from "../text/language";
import { toast } from "../ui/toast";
import { chatTitle } from "./chats";
import { keyedSignals } from "./keyed";
import { client } from "./session";

export type { Attachment };

let sender: Started["sender"];
let sync: Started["sync"];

/** The fraction of an upload that is done, by message id. */
export const uploadProgress = keyedSignals<number | undefined>(() => undefined);

/** Counts the messages that the user has sent to a conversation from this tab. */
export const sendCount = keyedSignals(() => 0);

async function counted(chat: string, sending: Promise<void>): Promise<void> {
  await sending;
  sendCount(chat).value++;
}

export function send(chat: string, content: Content, replyTo?: string, id = newId(), mentions?: string[]): Promise<void> {
  return counted(chat, sender.send({ conversation: chat, id, content, replyTo, mentions }));
}

export const sendFile = (chat: string, file: Attachment, replyTo?: string) => counted(chat, sender.sendFile(chat, file, replyTo));
export const sendCopy = (message: Message, chat: string, replyTo?: string) => counted(chat, sender.sendCopy(message, chat, replyTo));
export const retry = (message: Message) => counted(message.chat, sender.retry(message));
export const amendMessage = (target: Message, change: Amendment) => sender.amend(target, change);
export const settleRefusedChanges = (chat: string, decision: "send" | "discard") => sender.settleRefusedChanges(chat, decision);
export const isStoring = () => sender.storing;

/** Deletes a message from this device, the vault and the user's history on the server, and stops its upload. */
export async function removeMessage(message: Message): Promise<void> {
  await sender.remove(message);
  void sync.run();
}

export function startSending(started: Started): void {
  ({ sender, sync } = started);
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
