// Changes marks, and sends them to the user's other devices.
import { computed, effect, untracked } from "@preact/signals";
import type { StoredEvent } from "@rookery/client";
import { deviceStatus } from "../encryption/state";
import { database, write } from "../history/database";
import { changeMark, encodeMarks, hasMark, markEntries, marksId, noteShared, type Mark } from "../history/marks";
import { startKeepingMarks, tryKeepMarks } from "../recovery/marks";
import { attempt } from "../ui/toast";
import { chatOf } from "./chats";
import { coalesce } from "./keyed";
import { openChatId } from "./navigation";
import { isFinal } from "./removal";
import { client, connection, may, me } from "./session";

const retryMs = 10_000;
let retry: ReturnType<typeof setTimeout> | undefined;

const canShare = computed(() => connection.value.synced && (deviceStatus.value?.approved === true || !may("encrypt")));

export async function setMarks(id: string, marks: Partial<Record<Mark, boolean>>): Promise<void> {
  await write(async (writer) => {
    const chat = await writer.chat(id);
    for (const [name, on = false] of Object.entries(marks)) changeMark(chat, name as Mark, on);
  });
  tryKeepMarks();
  void share();
}

async function sendMarks(): Promise<void> {
  const chats = await (await database()).getAll("chats");
  const asked = chats.find(({ id }) => id === me())?.marksAsked;
  const entries = chats.flatMap((chat) => markEntries(chat, asked !== undefined));
  if (entries.length === 0 && !asked) return;
  // A device that is linked later asks for all marks.
  if ((await client().account.devices()).length > 1) {
    for (const content of encodeMarks(entries)) await client().send(me(), content, { replyTo: marksId });
  }
  await write(async (writer) => {
    await noteShared(writer, entries);
    const own = await writer.chat(me());
    if (own.marksAsked === asked) own.marksAsked = undefined;
  });
}

/** After a final refusal, the marks wait for the next change or connection. */
const share = coalesce(async () => {
  clearTimeout(retry);
  if (!canShare.peek()) return;
  await sendMarks().catch((error: unknown) => {
    if (!isFinal(error)) retry = setTimeout(() => void share(), retryMs);
  });
});

/** Sends the answer or the request that stored events have made due. */
export function answerMarks(events: StoredEvent[]): void {
  if (events.some((event) => event.type === "skipped" || (event.type === "message" && event.message.replyTo === marksId))) void share();
}

export function startMarks(): void {
  startKeepingMarks();
  const ask = `ask:${client().device}` as const;
  effect(() => {
    if (canShare.value) untracked(() => attempt(hasMark(chatOf(me()), ask) ? share() : setMarks(me(), { [ask]: true })));
  });
  effect(() => {
    const id = openChatId.value;
    if (id && untracked(() => hasMark(chatOf(id), "unread"))) attempt(setMarks(id, { unread: false }));
  });
}
