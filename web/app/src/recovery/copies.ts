// Finds out what a logout would erase the last copy of.
import { signal } from "@preact/signals";
import type { LinkedDevice, VaultStatus } from "@rookery/client";
import { hasCode, isFile, type Message } from "../../../client/src/internal";
import { patiently } from "../state/past";
import { client } from "../state/session";
import { exported } from "../transfer/history";
import type { IsKept, Leftover } from "../transfer/leftovers";
import { hasReached } from "../transfer/parts";
import { sendings } from "../transfer/state";
import { confirmedParts, eachMessage, findLeftovers } from "../transfer/stored";

const checksAtOnce = 8;
/** Whether the server has a file that the vault lists. The vault keeps it that way. */
const onServer = new Map<string, boolean>();

/** The fraction of the files that `filesInVault` has checked. */
export const filesChecked = signal<number | undefined>(undefined);

async function checkFile(id: string): Promise<void> {
  try {
    await patiently(() => client().request("GET", `/v1/media/${encodeURIComponent(id)}/expiry`));
    onServer.set(id, true);
  } catch (error) {
    if (!hasCode(error, "not_found")) throw error;
    onServer.set(id, false);
  }
}

/** Those of these media ids that a recovery would find. The vault also lists files that had expired before it got their messages. */
export async function filesInVault(ids: string[]): Promise<Set<string>> {
  if (ids.length === 0) return new Set();
  const listed = new Set((await patiently(() => client().request<{ media: string[] }>("GET", "/v1/vault"))).media);
  const unknown = ids.filter((id) => listed.has(id) && !onServer.has(id));
  try {
    for (let i = 0; i < unknown.length; i += checksAtOnce) {
      filesChecked.value = i / unknown.length;
      await Promise.all(unknown.slice(i, i + checksAtOnce).map(checkFile));
    }
  } finally {
    filesChecked.value = undefined;
  }
  return new Set(ids.filter((id) => listed.has(id) && onServer.get(id)));
}

/** Only a device's own confirmation counts. Having been linked proves nothing: it may have been away or unapproved, and fetches no large file by itself. */
function confirmedBy(others: LinkedDevice[]): IsKept {
  const transfers = others.flatMap(({ device }) => sendings.get(device) ?? []);
  return (stage, message) => transfers.some((sending) => hasReached(sending, confirmedParts(sending), stage, message));
}

export function missingOnDevices(others: LinkedDevice[]): Promise<Leftover[]> {
  return findLeftovers(confirmedBy(others));
}

/** Also reports whether the backup alone has everything up to the time of its flush. */
export async function missingBesideBackup(status: VaultStatus, time: number, others: LinkedDevice[]): Promise<{ leftovers: Leftover[]; whole: boolean }> {
  const stored: string[] = [];
  await eachMessage(({ body }, hasFile) => hasFile && isFile(body) && stored.push(body.media.id));
  const files = await filesInVault(stored);

  const isConfirmed = confirmedBy(others);
  const isSaved = ({ body }: Message) => isFile(body) && files.has(body.media.id);
  let [lines, unconfirmed, unsavedFiles] = [0, 0, 0];
  const leftovers = await findLeftovers((stage, message) => {
    if (message.time > time) return true; // the logout saves it last
    if (stage === "files") {
      if (!isSaved(message)) unsavedFiles++;
      return isSaved(message) || isConfirmed(stage, message);
    }
    lines += exported([message]).length;
    if (!isConfirmed(stage, message)) unconfirmed++;
    return true;
  });

  // The vault tells only how many messages and changes it has. It lacks some if it is full, or was made on a device with fewer.
  const unsaved = Math.max(status.dropped, lines - status.messages);
  const count = Math.min(unsaved, unconfirmed);
  if (count > 0) leftovers.unshift({ kind: "messages", count, examples: [] });
  return { leftovers, whole: unsaved + unsavedFiles + leftovers.length === 0 };
}
