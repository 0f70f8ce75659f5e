// Keeps pins, stars and ticks in the vault.
import { computed, effect } from "@preact/signals";
import { lastingEntries } from "../../../client/src/internal";
import { storedChats } from "../history/queries";
import { coalesce } from "../state/keyed";
import { client } from "../state/session";
import { vault } from "./state";

/** Ticks change with each message, and saving each change would use up the uploads that messages need. */
const ticksMs = 60_000;
const active = computed(() => vault.value?.active);
let kept = new Set<string>();

/** Passes on what has changed since the last call. */
export const keepMarks = coalesce(async () => {
  const entries = active.peek() ? (await storedChats()).flatMap(lastingEntries) : [];
  const changed = entries.filter((entry) => !kept.has(entry.join()));
  if (changed.length > 0) await client().recovery.keepMarks(changed);
  kept = new Set(entries.map((entry) => entry.join()));
});

/** The interval tries again after a failure. */
export const tryKeepMarks = (): void => void keepMarks().catch(() => undefined);

export function startKeepingMarks(): void {
  client().on("vault", () => kept.clear());
  effect(() => (active.value ? tryKeepMarks() : kept.clear()));
  setInterval(tryKeepMarks, ticksMs);
}
