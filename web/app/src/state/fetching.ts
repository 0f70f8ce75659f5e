// Fetches files as they arrive, because the server deletes them after a while, whether or not their chat was opened.
import { effect } from "@preact/signals";
import { RookeryError } from "@rookery/client";
import { dueFiles, forgetUnfetched, inOneTab, isFile } from "../../../client/src/internal";
import { request, write } from "../history/database";
import { getMessage } from "../history/queries";
import { host, scoped } from "../site";
import { attempt } from "../ui/toast";
import { everyChat } from "./chats";
import { coalesce } from "./keyed";
import { askToPersist } from "./persistence";
import { online } from "./session";

/** The space for files where the browser names no quota, as without HTTPS. */
const fallbackBytes = 1 << 30;
/** Leaves most of the device's rate limit to the user. */
const pauseMs = 200;
const firstRetryMs = 2000;
const lastRetryMs = 600_000;

/** When each file that this connection has tried may be tried again. */
const tried = new Map<string, { waitMs: number; until: number }>();
let retryTimer: ReturnType<typeof setTimeout> | undefined;
let askedToPersist = false;

/** The bytes that files may still take. Half of the quota stays for messages. No file makes way, because it may be the last copy. */
export async function spaceLeft(): Promise<number> {
  const storage = navigator.storage as Partial<StorageManager> | undefined;
  const { quota, usage = 0 } = (await storage?.estimate?.().catch(() => undefined)) ?? {};
  if (quota) return quota / 2 - usage;
  const files = await request<Blob[]>("files", (store) => store.getAll());
  return files.reduce((left, { size }) => left - size, fallbackBytes);
}

/** A browser that has refused at the login may agree once the site is in use. The element leaves this to its page. */
function askAgainToPersist(): void {
  if (askedToPersist || host) return;
  askedToPersist = true;
  askToPersist();
}

/** Reports whether the file is settled: it is stored, or no later attempt could get it. */
async function fetchFile(chat: string, id: string): Promise<boolean> {
  const message = await getMessage(chat, id);
  if (!message || !isFile(message.body)) return true;
  try {
    const { loadFile, storedFile } = await import("../chat/files");
    await loadFile(message, message.body.media);
    return (await storedFile(message, message.body.media)) !== undefined;
  } catch (error) {
    const cause = error instanceof RookeryError ? error : (error as Error).cause;
    return cause instanceof RookeryError && ["not_found", "media_damaged", "invalid_argument"].includes(cause.code);
  }
}

function postpone(key: string): void {
  const waitMs = Math.min(2 * (tried.get(key)?.waitMs ?? firstRetryMs / 2), lastRetryMs);
  tried.set(key, { waitMs, until: performance.now() + waitMs });
}

const keyOf = ({ chat, id }: { chat: string; id: string }) => `${chat} ${id}`;
const waitFor = (file: { chat: string; id: string }) => (tried.get(keyOf(file))?.until ?? 0) - performance.now();

const fetchDue = coalesce(async () => {
  clearTimeout(retryTimer);
  // Each round chooses anew, so that a new photo does not wait behind a backlog.
  while (online.peek()) {
    const ready = dueFiles(everyChat()).filter((file) => waitFor(file) <= 0);
    if (ready.length === 0) break;

    const space = await spaceLeft();
    for (const file of ready) if (file.size > space) postpone(keyOf(file));
    const next = ready.find(({ size }) => size <= space);
    if (!next) break;

    askAgainToPersist();
    // Tabs take turns, so that the second finds the file stored.
    const settled = await inOneTab(scoped("rookery-fetching"), () => fetchFile(next.chat, next.id));
    postpone(keyOf(next));
    // A logout may have erased the history meanwhile.
    if (settled && online.peek()) await write(async (writer) => forgetUnfetched(await writer.chat(next.chat), next.id));
    await new Promise((resolve) => setTimeout(resolve, pauseMs));
  }

  const soonest = dueFiles(everyChat()).reduce((least, file) => Math.min(least, waitFor(file)), Infinity);
  if (online.peek() && soonest < Infinity) retryTimer = setTimeout(() => attempt(fetchDue()), soonest);
});

export function startFetching(): void {
  effect(() => {
    if (!online.value) tried.clear();
    else if (everyChat().some(({ unfetched }) => unfetched?.length)) attempt(fetchDue());
  });
}
