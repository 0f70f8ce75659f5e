// Changes marks, and sends them to the user's other devices.
import { computed, effect, untracked } from "@preact/signals";
import type { StoredEvent } from "@rookery/client";
import { changeMark, hasMark, marksId, type Mark } from "../../../client/src/internal";
import { deviceStatus } from "../encryption/state";
import { write } from "../history/database";
import { startKeepingMarks, tryKeepMarks } from "../recovery/marks";
import { attempt } from "../ui/toast";
import { chatOf, parts } from "./chats";
import { openChatId } from "./navigation";
import { client, connection, may, me } from "./session";

let share = (): void => undefined;

const canShare = computed(() => connection.value.synced && (deviceStatus.value?.approved === true || !may("encrypt")));
export const mayShareMarks = () => canShare.peek();

export async function setMarks(id: string, marks: Partial<Record<Mark, boolean>>): Promise<void> {
  await write(async (writer) => {
    const chat = await writer.chat(id);
    for (const [name, on = false] of Object.entries(marks)) changeMark(chat, name as Mark, on, writer.serverTime());
  });
  publishMarks();
}

/** Passes changed marks to the vault and the other devices. */
export function publishMarks(): void {
  tryKeepMarks();
  share();
}

/** Sends the answer or the request that stored events have made due. */
export function answerMarks(events: StoredEvent[]): void {
  if (events.some((event) => event.type === "skipped" || (event.type === "message" && event.message.replyTo === marksId))) share();
}

export function startMarks(): void {
  share = parts().shareMarks;
  startKeepingMarks();
  const ask = `ask:${client().device}` as const;
  effect(() => {
    if (canShare.value) untracked(() => (hasMark(chatOf(me()), ask) ? share() : attempt(setMarks(me(), { [ask]: true }))));
  });
  effect(() => {
    const id = openChatId.value;
    if (id && untracked(() => hasMark(chatOf(id), "unread"))) attempt(setMarks(id, { unread: false }));
  });
}
