// Counts and names what a device has, and another device or the backup lacks.
import { isChannel, isFile, isWorthKeeping, type Chat, type Message } from "../../../client/src/internal";

/** What a transfer brings along, in this order. */
export type Stage = "messages" | "files";

export interface Leftover {
  kind: Stage | "disappearing" | "posts" | "calls";
  count: number;
  /** The first few. */
  examples: { chat: string; file?: string }[];
  more?: boolean;
}

/** Reports whether a message, or its file, is also kept somewhere else. */
export type IsKept = (stage: Stage, message: Message) => boolean;

const mostExamples = 5;

export class Tally {
  readonly leftovers: Leftover[] = [];

  constructor(readonly isKept: IsKept) {}

  addChat({ id, calls = [] }: Chat): void {
    calls.forEach(() => this.#count("calls", id));
  }

  /** Unsent messages have a warning of their own, and the server has what was fetched from it. */
  addMessage(message: Message, chat: Chat | undefined, hasFile: boolean): void {
    if (message.state || !isWorthKeeping(message)) return;
    if (message.expiresAt) return this.#count("disappearing", message.chat);
    if (isChannel(chat)) return this.#count("posts", message.chat);

    const { body } = message;
    if (!this.isKept("messages", message)) this.#count("messages", message.chat);
    if (hasFile && isFile(body) && !this.isKept("files", message)) this.#count("files", message.chat, body.media.name);
  }

  #count(kind: Leftover["kind"], chat: string, file?: string): void {
    let leftover = this.leftovers.find((other) => other.kind === kind);
    if (!leftover) this.leftovers.push((leftover = { kind, count: 0, examples: [] }));
    leftover.count++;

    if (leftover.examples.some((other) => other.chat === chat && other.file === file)) return;
    if (leftover.examples.length < mostExamples) leftover.examples.push({ chat, file });
    else leftover.more = true;
  }
}
