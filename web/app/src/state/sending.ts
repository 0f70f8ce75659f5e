// Everything that the user sends. A file is stored before its upload starts, so a reload continues it.
import { effect } from "@preact/signals";
import { newId, RookeryError, type Content, type Media, type MediaContent, type MediaType } from "@rookery/client";
import { database, write } from "../history/database";
import { isAmendment, isContent, isFile, type Amendment, type Message } from "../history/model";
import { getMessage } from "../history/queries";
import { failed, waitingMessage } from "../history/record";
import { timerAt } from "../history/rules";
import { untoldTimer } from "../history/timers";
import { describeError } from "../text/errors";
import { attempt, toast, toastError } from "../ui/toast";
import { chatOf, chatTitle } from "./chats";
import { keyedSignals } from "./keyed";
import { client, me, online } from "./session";

/** The fraction of an upload that is done, by message id. */
export const uploadProgress = keyedSignals<number | undefined>(() => undefined);

/** Counts the messages that the user has sent to a conversation from this tab. */
export const sendCount = keyedSignals(() => 0);

const uploads = new Map<string, AbortController>();

/** For each conversation, the position of the last timer when this tab sent another. */
const replacedTimers = new Map<string, string | undefined>();

/** Sets the timer again for someone who lacks it. That must not undo a change that is on its way, in either direction. */
function repeatTimer(chat: string): void {
  const seconds = untoldTimer(chatOf(chat));
  if (!seconds || !client().state.synced || replacedTimers.get(chat) === chatOf(chat)?.timers.at(-1)?.position) return;
  if (client().outbox.some(({ conversation, content }) => conversation === chat && content.type === "timer")) return;
  attempt(send(chat, { type: "timer", seconds }));
}

export async function send(chat: string, content: Content, replyTo?: string, id = newId()): Promise<void> {
  const control = isAmendment(content) || content.type === "timer";
  if (content.type === "timer") replacedTimers.set(chat, chatOf(chat)?.timers.at(-1)?.position);
  if (!control) repeatTimer(chat);
  const ttlSeconds = content.type === "timer" || content.type === "delete" ? undefined : timerAt(chatOf(chat)) || undefined;
  const outgoing = await client().queue(chat, content, { id, replyTo, ttlSeconds, push: control ? "NONE" : undefined });
  const message = waitingMessage(outgoing, me());
  if (!message) return;
  // The message will be sent whether or not its bubble can be stored.
  attempt(
    write(async (writer) => {
      const stored = await writer.get(chat, id);
      if (stored?.state !== "uploading") sendCount(chat).value++;
      if (stored && stored.state !== "uploading") return;
      (await writer.chat(chat)).hidden = false;
      await writer.put({ ...message, unreadableFor: stored?.unreadableFor, revision: stored?.revision ?? 0 });
    }),
  );
}

export function amendMessage(message: Message, change: Amendment): Promise<void> {
  return send(message.chat, change, message.id);
}

export interface Attachment extends Pick<Media, "name" | "caption" | "width" | "height" | "durationMs" | "thumbnail"> {
  type: MediaType;
  file: Blob;
}

export async function sendFile(chat: string, { type, file, ...details }: Attachment, replyTo?: string): Promise<void> {
  const content: MediaContent = { type, media: { id: "", sha256: "", contentType: file.type, size: file.size, ...details } };
  const message = waitingMessage({ conversation: chat, id: newId(), content, replyTo, queuedAt: Date.now() }, me());
  if (!message) return;
  await write(async (writer) => {
    (await writer.chat(chat)).hidden = false;
    await writer.put({ ...message, state: "uploading" });
    await writer.putFile(message, file);
  });
  sendCount(chat).value++;
  startUpload(message);
}

let lastUpload = Promise.resolve();

/** Uploads run one after another, which keeps the order of the files. The lock keeps other tabs from repeating one. */
function startUpload({ chat, id }: Message): void {
  if (uploads.has(id)) return;
  const abort = new AbortController();
  uploads.set(id, abort);
  const run = () => upload(chat, id, abort.signal);
  lastUpload = lastUpload
    .then(async () => {
      await ("locks" in navigator ? navigator.locks.request("rookery-upload", run) : run());
    })
    .catch(toastError)
    .finally(() => {
      uploads.delete(id);
      uploadProgress(id).value = undefined;
    });
}

async function upload(chat: string, id: string, signal: AbortSignal): Promise<void> {
  const message = await getMessage(chat, id);
  if (message?.state !== "uploading" || !isFile(message.body) || !online.peek()) return;
  if (client().outbox.some((outgoing) => outgoing.id === id)) return;
  try {
    const file = await (await database()).get("files", [chat, id]);
    if (!file) throw new Error("the file is no longer on this device");
    const { name, caption, width, height, durationMs, thumbnail } = message.body.media;
    const onProgress = (done: number, total: number) => (uploadProgress(id).value = done / total);
    const details = message.body.type === "image" ? {} : { width, height, durationMs, thumbnail };
    const uploadAs = (type: MediaType) => client().media.upload(file, { type, name, caption, ...details, onProgress, signal });
    const { type } = message.body;
    const content = await uploadAs(type).catch((error: unknown) => {
      // The server's limit for documents is higher. A photo would keep its place as a document, and the user has had no warning.
      const unchanged = type === "video" || type === "audio" || (type === "image" && file.type === "image/gif");
      if (unchanged && error instanceof RookeryError && error.code === "payload_too_large") return uploadAs("document");
      throw error;
    });
    // The user may have cancelled in another tab.
    if (await getMessage(chat, id)) await send(chat, content, message.replyTo, id);
  } catch (error) {
    // Without a connection the file keeps waiting.
    if (signal.aborted || !online.peek()) return;
    await write(async (writer) => {
      if (await writer.get(chat, id)) await writer.put(failed(message, error));
    });
  }
}

/** Deletes a message from this device and from the vault, and stops its upload. */
export async function removeMessage(message: Message): Promise<void> {
  uploads.get(message.id)?.abort();
  // The vault comes first, so that the user can repeat a deletion that has failed there.
  if (!message.state) await client().recovery.forgetMessages(message.chat, [message.id]);
  await write((writer) => writer.remove(message, me()));
}

/** Sends a message's content again, with a new id. */
export async function sendCopy(message: Message, chat: string, replyTo?: string): Promise<void> {
  const { body } = message;
  if (!isContent(body)) return;
  if (!isFile(body) || (body.media.id && (await renew(body.media.id)))) return send(chat, body, replyTo);
  const file = await (await database()).get("files", [message.chat, message.id]);
  if (!file) throw new Error("the file is no longer available");
  const { name, caption, width, height, durationMs, thumbnail } = body.media;
  await sendFile(chat, { type: body.type, file, name, caption, width, height, durationMs, thumbnail }, replyTo);
}

/** Restarts a file's time to live, and reports whether the server still has it. */
export async function renew(id: string): Promise<boolean> {
  try {
    await client().media.renew(id);
    return true;
  } catch (error) {
    if (error instanceof RookeryError && error.code === "not_found") return false;
    throw error;
  }
}

export async function retry(message: Message): Promise<void> {
  await sendCopy(message, message.chat, message.replyTo);
  await removeMessage(message);
}

export function startSending(): void {
  const resume = async () => {
    await lastUpload;
    const waiting = await (await database()).getAllFromIndex("messages", "state", "uploading");
    waiting.sort((a, b) => (a.position < b.position ? -1 : 1)).forEach(startUpload);
  };
  effect(() => {
    if (online.value) attempt(resume());
  });
  // The tab that was uploading may have been closed.
  addEventListener("focus", () => attempt(resume()));
  client().on("failed", ({ message, error }) => {
    if (isAmendment(message.content)) toast(`Your change to a message was not sent. ${describeError(error)}`, true);
  });
  client().on("delayed", ({ conversation, error }) => {
    if (error.code === "mailbox_full") toast(`Messages to ${chatTitle(conversation)} are waiting. ${describeError(error)}`);
  });
  client().on("error", ({ error }) => {
    if (error.code === "handler" || error.code === "store") toast(`New messages cannot be saved. ${describeError(error)}`, true);
  });
}
