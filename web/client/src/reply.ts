import { sha256 } from "@noble/hashes/sha2.js";
import { utf8 } from "./content.js";
import { stampOf } from "./convert.js";
import { invalid, RookeryError } from "./errors.js";
import { toHex } from "./ids.js";
import { checkSendOptionNames } from "./outbox-record.js";
import type { ClientEvent, Content, Conversation, Message, SendOptions } from "./types.js";

/** Ends an endless stream. No server takes a message this long. */
const longestText = 1 << 20;

const silent = { draft: (): void => undefined, typing: (): void => undefined };

/** The pieces of a text, such as a language model's answer. */
export type Pieces = Iterable<string> | AsyncIterable<string>;

/** What the handler of `Client.run` gets. */
export interface BotMessage extends Message {
  /** Set if the content has the type `text`. */
  text?: string;
  /**
   * Sends to the message's conversation, and resolves once the server has it. Pieces are shown as a draft, and then sent as one text, which must not be blank.
   * The id follows from the message and the number of earlier replies, so a handler that is repeated sends nothing twice.
   * A reaction applies to the message. Other content quotes it only with the option `replyTo`.
   * It does not wait for a conversation that stays unavailable: the reply stays queued, and resolves with the `order` 0.
   */
  reply(answer: Content | string | Pieces, options?: Omit<SendOptions, "id">): Promise<Message>;
}

export interface Sender {
  readonly user: string;
  readonly device: number;
  onAny(listener: (event: ClientEvent) => void): () => void;
  send(to: Conversation, content: Content | string, options: SendOptions): Promise<Message>;
  draft(conversation: Conversation, id: string, text: string): void;
  typing(conversation: Conversation, on: boolean): void;
}

/** Returns a UUID of version 8. All SDKs derive the same one. */
export function replyId({ conversation, from, id }: Message, place: number): string {
  const hex = toHex(sha256(utf8([conversation, from.user, id, place].join("\n"))));
  const variant = (8 + (parseInt(hex.charAt(16), 16) % 4)).toString(16);
  return `${hex.slice(0, 8)}-${hex.slice(8, 12)}-8${hex.slice(13, 16)}-${variant}${hex.slice(17, 20)}-${hex.slice(20, 32)}`;
}

/** Returns the message for one attempt of a handler, which adds its replies to the list. It does not send the replies with the ids `leftOut`. */
export function withReply(sender: Sender, message: Message, replies: Promise<Message>[], leftOut: string[]): BotMessage {
  const { conversation, content } = message;
  const send = async (answer: Content | string | Pieces, options: SendOptions & { id: string }): Promise<Message> => {
    checkSendOptionNames(options); // before a draft shows the text
    if (leftOut.includes(options.id)) return withoutOrder(sender, conversation, options.id, isPieces(answer) ? await stream(silent, conversation, options.id, answer) : answer);
    if (isPieces(answer)) return sendOrLeaveQueued(sender, conversation, await stream(sender, conversation, options.id, answer), options);
    const reacts = typeof answer === "object" && answer?.type === "reaction";
    return sendOrLeaveQueued(sender, conversation, answer, { ...(reacts && { replyTo: message.id }), ...options });
  };
  return {
    ...message,
    ...(content.type === "text" && { text: content.text }),
    reply(answer, options) {
      const sent = send(answer, { ...options, id: replyId(message, replies.length) });
      sent.catch(() => undefined); // a handler that does not await it must not end the process
      replies.push(sent);
      return sent;
    },
  };
}

/** A handler that waited for a stalled conversation would in time hold up all other conversations. */
function sendOrLeaveQueued(sender: Sender, conversation: Conversation, answer: Content | string, options: SendOptions & { id: string }): Promise<Message> {
  return new Promise((resolve, reject) => {
    const stopListening = sender.onAny((event) => {
      if (event.type !== "delayed" || event.id !== options.id || !event.stalled) return;
      stopListening();
      resolve(withoutOrder(sender, conversation, options.id, answer));
    });
    void sender.send(conversation, answer, options).then(resolve, reject).finally(stopListening);
  });
}

function withoutOrder({ user, device }: Sender, conversation: Conversation, id: string, answer: Content | string): Message {
  const content: Content = typeof answer === "string" ? { type: "text", text: answer } : answer;
  return { id, conversation, from: { user, device }, order: 0, ...stampOf(0n), content };
}

function isPieces(answer: unknown): answer is Pieces {
  return typeof answer === "object" && answer !== null && (Symbol.iterator in answer || Symbol.asyncIterator in answer);
}

/** Shows the growing text as a draft, and returns all of it. */
async function stream(sender: Pick<Sender, "draft" | "typing">, conversation: Conversation, id: string, pieces: Pieces): Promise<string> {
  let text = "";
  try {
    for await (const piece of pieces) {
      if (typeof piece !== "string") throw invalid("reply: every piece must be a string; decode a stream of bytes first");
      text += piece;
      if (text.length > longestText) throw new RookeryError("payload_too_large", `the reply has more than ${longestText} characters`);
      sender.draft(conversation, id, text);
    }
    if (!text.trim()) throw invalid("reply: the stream has no text, so nothing is sent");
  } catch (e) {
    sender.typing(conversation, false);
    throw e;
  }
  return text;
}
