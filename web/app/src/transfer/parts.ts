// A history of any length moves as numbered parts: first all messages, then the files. Each part is a history file of
// its own, which `rookery chat` can import. docs/internals/encryption.md has the format.
// The parts with files repeat each message whose file the sender has. The receiver confirms with the mark `imported`.
import type { Media } from "@rookery/client";
import type { Message } from "../../../client/src/internal";
import type { Leftover, Stage } from "./leftovers";

export interface Progress {
  stage: Stage;
  done: number;
  total: number;
}

/** The field `part` of a history file's header. `done` counts what the earlier parts of the stage had. */
export interface Part extends Progress {
  transfer: number;
  /** Starts at 1. */
  number: number;
  count: number;
  last: boolean;
  /** How many files the whole transfer has. */
  files?: number;
  /** In the last part: what the sender could not pass on. */
  leftovers?: Leftover[];
}

/** What either device stores about a transfer, so that it goes on after a reload. */
export interface Transfer {
  /** The server's time at its start. It is 0 for a history that comes as one file. */
  id: number;
  /** The other device. */
  device: number;
  progress?: Progress;
  /** The last part is sent, or imported. */
  finished?: boolean;
  /** Why it has paused. */
  problem?: string;
  /** It has no banner any more, and nothing more is sent. */
  closed?: boolean;
}

export interface Sending extends Transfer {
  /** The last place of each part that was sent. */
  ends: string[];
  /** The places of what could not be sent. */
  missed: string[];
}

export interface Receiving extends Transfer {
  /** All parts up to this number have arrived whole. */
  whole: number;
  /** Something was lost on the way. */
  incomplete?: boolean;
  /** The sender gave up, or logged out, before the last part. */
  abandoned?: boolean;
  /** How many files the sender had. */
  files?: number;
  leftovers?: Leftover[];
}

/** Release 0.4 stored neither the sender nor the order of arrival. */
export interface Pointer extends Omit<Media, "key"> {
  key?: number[];
  device?: number;
  turn?: number;
}

const stageRanks = { messages: 1, files: 2 };

/** Sorts as text, in the order of sending. */
export function placeOf(stage: Stage, { position, id }: Pick<Message, "position" | "id">): string {
  return `${stageRanks[stage]} ${position} ${id}`;
}

/** The mark whose value is the receiver's `whole`. */
export function receiptMark(transfer: number): string {
  return `imported:${transfer}`;
}

/** A part may come twice. One that is missing or damaged ends the confirmations, so that the sender keeps warning. */
export function afterPart(before: Receiving, part: Part, intact: boolean): Partial<Receiving> {
  const whole = intact && part.number === before.whole + 1 ? part.number : before.whole;
  const { stage, total, files } = part;
  const done = part.done + part.count;
  const filesAreNext = stage === "messages" && done === total && files;
  const progress: Progress = filesAreNext ? { stage: "files", done: 0, total: files } : { stage, done, total };
  return { whole, progress, files, incomplete: whole < part.number, finished: part.last, leftovers: part.leftovers };
}

/** Counts what the remaining parts would bring. */
export function stillDue({ progress, files = 0 }: Receiving): Leftover[] {
  if (!progress) return [];
  const due: Leftover[] = [{ kind: progress.stage, count: progress.total - progress.done, examples: [] }];
  if (progress.stage === "messages") due.push({ kind: "files", count: files, examples: [] });
  return due.filter(({ count }) => count > 0);
}
