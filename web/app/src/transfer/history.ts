// Turns stored messages into those of a history file, and back.
import type { decodeHistory } from "@rookery/client";
import type { Message } from "../../../client/src/internal";
import * as histories from "../../../client/src/internal";
import { model } from "../history/database";
import { sendings } from "./state";

export type History = ReturnType<typeof decodeHistory>;

/** Names a history file that has only timers and marks. */
export const timersFile = "timers.jsonl";

export const byTime = (a: { time: number }, b: { time: number }) => a.time - b.time;
export const exported = (messages: Message[]) => histories.exported(model(), messages);
export const otherTimers = (messages: Message[]) => histories.otherTimers(model(), messages);
export const completeImport = () => histories.completeImport(model());

/** Adds the messages that this device lacks. It reports the fraction that is done. */
export function importMessages(history: History, onProgress: (fraction: number) => void): Promise<void> {
  // What other devices have confirmed does not cover the older messages that come now.
  for (const { device, finished } of sendings.all()) if (finished) sendings.set(device, undefined);
  return histories.importMessages(model(), history, onProgress);
}
