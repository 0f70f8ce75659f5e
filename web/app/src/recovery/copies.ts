// Finds out what the backup lacks, and which other devices may have the chats. Nothing tells what such a device really has.
import { signal } from "@preact/signals";
import type { LinkedDevice } from "@rookery/client";
import { compareWithVault, fillVault, hasCode, isChannel, isFile, isWorthKeeping } from "../../../client/src/internal";
import { model } from "../history/database";
import { chatOf } from "../state/chats";
import { patiently } from "../state/past";
import { client } from "../state/session";
import { eachMessage } from "../transfer/stored";

/** A lost device stays linked, so one that has been away for longer is not named. */
const longestAbsenceMs = 7 * 86_400_000;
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

export interface Holder extends LinkedDevice {
  online: boolean;
}

/** The user's other approved devices that are still in use, the most recently used first. */
export function holdersAmong(devices: LinkedDevice[], unapproved: number[]): Holder[] {
  const seen = ({ lastSeen, linkedAt }: LinkedDevice) => lastSeen ?? linkedAt;
  // The server gives its present time for each device that is connected, such as this one.
  const now = Math.max(...devices.map(seen));
  return devices
    .filter((device) => !device.current && !unapproved.includes(device.device) && now - seen(device) <= longestAbsenceMs)
    .sort((a, b) => seen(b) - seen(a))
    .map((device) => ({ ...device, online: device.lastSeen === now }));
}

export type Losses = Record<"messages" | "files" | "disappearing", number>;

/** The chats and ids of the messages that the backup lacks, after it has been given them for as long as `bounded` waits. */
async function findUnsaved(bounded: Bound): Promise<Set<string>> {
  let { lacking, refused } = await compareWithVault(model());
  if (lacking.length > 0) {
    await bounded(() => fillVault(model()));
    ({ lacking, refused } = await compareWithVault(model()));
  }
  return new Set([...lacking, ...refused].map(({ conversation, id }) => `${conversation} ${id}`));
}

type Bound = (work: () => Promise<void>) => Promise<unknown>;

/** Counts what a backup lacks that was up to date at `flushedAt`. The logout saves what is newer as its last step. */
export async function findLosses(flushedAt: number, bounded: Bound): Promise<Losses | undefined> {
  const unsaved = await findUnsaved(bounded);
  const media: string[] = [];
  let [messages, disappearing] = [0, 0];
  await eachMessage((message, hasFile) => {
    // Unsent messages have a warning of their own, and the server has a channel's posts and what was fetched from it.
    if (message.state || !isWorthKeeping(message) || isChannel(chatOf(message.chat))) return;
    if (message.expiresAt) {
      disappearing++;
    } else if (message.time <= flushedAt) {
      if (unsaved.has(`${message.chat} ${message.id}`)) messages++;
      if (hasFile && isFile(message.body)) media.push(message.body.media.id);
    }
  });

  const saved = await filesInVault(media);
  const files = media.filter((id) => !saved.has(id)).length;
  return messages + files + disappearing > 0 ? { messages, files, disappearing } : undefined;
}
