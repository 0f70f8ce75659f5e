// Imports the chat history that another device of the user has sent.
import { RookeryError, type Media, type StoredEvent } from "@rookery/client";
import { coalesce } from "../state/keyed";
import { accountPrefix, me } from "../state/session";
import { describeError } from "../text/errors";
import { plural, t } from "../text/language";
import { attempt, toast } from "../ui/toast";

/** Starts the keys of the files that are yet to be imported. */
const pendingPrefix = `${accountPrefix}history.`;

/** Notes the history files among the events before they are acked, so that a reload continues the import. */
export function acceptHistories(events: StoredEvent[]): void {
  for (const event of events) {
    if (event.type !== "trust" || !event.history || event.user !== me()) continue;
    const { id, sha256, contentType, size, name, key } = event.history;
    localStorage.setItem(pendingPrefix + id, JSON.stringify({ id, sha256, contentType, size, name, key: key && [...key] }));
    attempt(importHistories());
  }
}

export const importHistories = coalesce(async () => {
  for (const name of Object.keys(localStorage).filter((key) => key.startsWith(pendingPrefix))) {
    const pointer = JSON.parse(localStorage.getItem(name) ?? "null") as (Omit<Media, "key"> & { key?: number[] }) | null;
    if (!pointer) continue; // another tab has finished it
    try {
      const { importHistory } = await import("./transfer");
      const skipped = await importHistory({ ...pointer, key: pointer.key && Uint8Array.from(pointer.key) });
      toast(skipped > 0 ? plural(skipped, "Your chat history has arrived, without {count} damaged message.", "Your chat history has arrived, without {count} damaged messages.") : t("Your chat history has arrived."));
    } catch (error) {
      const final = error instanceof RookeryError && ["not_found", "media_damaged", "invalid_argument"].includes(error.code);
      toast(t("Your chat history was not imported. {reason}", { reason: describeError(error) }) + (final ? "" : ` ${t("The app tries again when it next connects.")}`), true);
      if (!final) continue;
    }
    localStorage.removeItem(name);
  }
});
