import { sha256 } from "@noble/hashes/sha2.js";
import { utf8 } from "./content.js";
import { stampOf } from "./convert.js";
import { invalid, RookeryError } from "./errors.js";
import { isGroup, toHex } from "./ids.js";
import { checkSendOptionNames, knownDevice, type Pin } from "./outbox-record.js";
import { Timer } from "./timer.js";
import type { ClientEvent, Content, Conversation, Message, SendOptions } from "./types.js";

/** Ends an endless stream. No server takes a message this long. */
const longestText = 1 << 20;

/** The pieces of a text, such as a language model's answer. */
export type Pieces = Iterable<string> | AsyncIterable<string>;

/** What the handler of `Client.run` gets. */
export interface BotMessage extends Message {
  /** Set if the content has the type `text`. */
  text?: string;
  /** Aborts when the handler times out or the bot stops. Pass this signal to any operation that the handler awaits. */
  signal: AbortSignal;
  /**
   * Sends a reply to the message's conversation, and resolves once the server has accepted the reply.
   *
   * If `answer` is a stream of `Pieces`, the pieces are shown as a draft, and then sent as one text, which must not be
   * blank. A reaction applies to the incoming message. Other content quotes that message only with the option
   * `replyTo`.
   *
   * The reply's id is derived from the message and the number of earlier replies, so a retried handler sends nothing
   * twice. A direct reply is delivered only to the account that sent the message, and never to a new account with the
   * same user id.
   *
   * If the recipient's mailbox is full or the conversation remains unavailable, the reply stays queued, and the promise
   * resolves with a message whose `order` is 0.
   */
  reply(answer: Content | string | Pieces, options?: Omit<SendOptions, "id">): Promise<Message>;
}

export interface Sender {
  readonly user: string;
  readonly device: number;
  onAny(listener: (event: ClientEvent) => void): () => void;
  send(to: Conversation, content: Content | string, options: SendOptions & Pin): Promise<Message>;
  draft(conversation: Conversation, id: string, text: string, pin?: Pin): void;
  typing(conversation: Conversation, on: boolean): void;
}

/** Returns a UUID of version 8. All SDKs derive the same one. */
export function replyId({ conversation, from, id }: Message, place: number): string {
  const hex = toHex(sha256(utf8([conversation, from.user, id, place].join("\n"))));
  const variant = (8 + (parseInt(hex.charAt(16), 16) % 4)).toString(16);
  return `${hex.slice(0, 8)}-${hex.slice(8, 12)}-8${hex.slice(13, 16)}-${variant}${hex.slice(17, 20)}-${hex.slice(20, 32)}`;
}

/** One call of a handler. Replies whose ids are in `leftOut` are not sent. */
export class Attempt {
  /** The ids of this call's replies that reached the outbox and were not refused. */
  readonly #queued = new Set<string>();
  readonly #replies: Promise<Message>[] = [];
  /** The ids of the replies whose result this call waits for. */
  readonly #awaited = new Set<string>();
  /** The errors of the replies that were refused permanently. */
  readonly #refusals = new Set<unknown>();
  readonly #cancelled = new AbortController();
  readonly #sender: Sender;
  readonly #message: Message;
  readonly #leftOut: string[];
  hasRepeated = false;

  constructor(sender: Sender, message: Message, leftOut: string[]) {
    this.#sender = sender;
    this.#message = message;
    this.#leftOut = leftOut;
  }

  get queued(): string[] {
    return [...this.#queued];
  }

  awaits(id: string): boolean {
    return this.#awaited.has(id);
  }

  /** If a handler's failure, or the cause of that failure, is the permanent refusal of a reply, returns that refusal. */
  refusalIn(failure: unknown): unknown {
    return [failure, failure instanceof Error && failure.cause].find((e) => this.#refusals.has(e));
  }

  cancel(reason: Error): void {
    this.#cancelled.abort(reason);
  }

  /**
   * Runs the handler, and returns the errors of all replies. It also waits for replies that the handler did not await, so that no reply is
   * lost after the ack. It rejects once the attempt is cancelled, even if the handler is still running.
   */
  async run(handler: (message: BotMessage) => unknown, timeout: number): Promise<unknown[]> {
    const { signal } = this.#cancelled;
    const { content } = this.#message;
    const call = async (): Promise<unknown[]> => {
      try {
        await handler({ ...this.#message, ...(content.type === "text" && { text: content.text }), signal, reply: (answer, options) => this.#reply(answer, options) });
      } finally {
        await Promise.allSettled(this.#replies);
      }
      return (await Promise.allSettled(this.#replies)).flatMap((reply): unknown[] => (reply.status === "rejected" ? [reply.reason] : []));
    };
    const cancelled = new Promise<never>((_, reject) => signal.addEventListener("abort", () => reject(signal.reason as Error)));
    const timer = new Timer();
    timer.set(timeout, () => this.cancel(new DOMException(`it has exceeded its timeout of ${timeout} ms`, "TimeoutError")));
    return Promise.race([cancelled, call()]).finally(() => timer.clear());
  }

  #reply(answer: Content | string | Pieces, options?: SendOptions): Promise<Message> {
    const sent = this.#send(answer, { ...options, id: replyId(this.#message, this.#replies.length) });
    sent.catch(() => undefined); // a reply that the handler does not await must not crash the process
    this.#replies.push(sent);
    return sent;
  }

  async #send(answer: Content | string | Pieces, options: SendOptions & { id: string }): Promise<Message> {
    checkSendOptionNames(options); // before a draft shows the text
    const { conversation, from, firstDevice = 1, id: replyTo } = this.#message;
    // A backend's message is from device 0, so `firstDevice` identifies the sender's account instead.
    const pin = { [knownDevice]: isGroup(conversation) ? 0 : from.device || firstDevice };
    const isRepeat = this.#leftOut.includes(options.id);
    const content = isPieces(answer) ? await this.#stream(answer, isRepeat ? undefined : (text) => this.#sender.draft(conversation, options.id, text, pin)) : answer;
    // A cancelled attempt must not send, because a later attempt may already have replied.
    this.#cancelled.signal.throwIfAborted();
    this.hasRepeated ||= isRepeat;
    if (isRepeat) return withoutOrder(this.#sender, conversation, options.id, content);
    const reacts = typeof content === "object" && content?.type === "reaction";
    return this.#sendOrLeaveQueued(content, { ...(reacts && { replyTo }), ...options, ...pin });
  }

  /**
   * Sends a reply. If the conversation is stalled, resolves early and leaves the reply queued, so that the bot can
   * serve other conversations.
   */
  async #sendOrLeaveQueued(content: Content | string, options: SendOptions & { id: string }): Promise<Message> {
    const [{ conversation }, { id }] = [this.#message, options];
    let isRefused = false;
    let stopListening = (): void => undefined;
    const stalled = new Promise<Message>((resolve) => {
      stopListening = this.#sender.onAny((event) => {
        isRefused ||= event.type === "failed" && event.message.id === id && !event.error.retryable;
        if (event.type === "delayed" && event.id === id && event.stalled) resolve(withoutOrder(this.#sender, conversation, id, content));
      });
    });
    this.#queued.add(id);
    this.#awaited.add(id);
    try {
      return await Promise.race([this.#sender.send(conversation, content, options), stalled]);
    } catch (e) {
      this.#queued.delete(id);
      if (isRefused) this.#refusals.add(e);
      throw e;
    } finally {
      this.#awaited.delete(id);
      stopListening();
    }
  }

  /** Concatenates the pieces, calls `show` with the text so far after each piece, and returns the complete text. */
  async #stream(pieces: Pieces, show?: (text: string) => void): Promise<string> {
    let text = "";
    try {
      for await (const piece of pieces) {
        this.#cancelled.signal.throwIfAborted();
        if (typeof piece !== "string") throw invalid("reply: every piece must be a string; decode a stream of bytes first");
        text += piece;
        if (text.length > longestText) {
          const refusal = new RookeryError("payload_too_large", `the reply has more than ${longestText} characters`);
          this.#refusals.add(refusal);
          throw refusal;
        }
        show?.(text);
      }
      if (!text.trim()) throw invalid("reply: the stream has no text, so nothing is sent");
    } catch (e) {
      if (show) this.#sender.typing(this.#message.conversation, false);
      throw e;
    }
    return text;
  }
}

function withoutOrder({ user, device }: Sender, conversation: Conversation, id: string, answer: Content | string): Message {
  const content: Content = typeof answer === "string" ? { type: "text", text: answer } : answer;
  return { id, conversation, from: { user, device }, order: 0, ...stampOf(0n), content };
}

function isPieces(answer: unknown): answer is Pieces {
  return typeof answer === "object" && answer !== null && (Symbol.iterator in answer || Symbol.asyncIterator in answer);
}
