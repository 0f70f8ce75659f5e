// A star is only a message's id, so it keeps nothing of a message that is gone.
import { chatOf } from "./chats";
import { setMarks } from "./marks";

export function isStarred(chat: string, id: string): boolean {
  return chatOf(chat)?.starred?.includes(id) ?? false;
}

export async function setStarred(chat: string, ids: string[], on: boolean): Promise<void> {
  await setMarks(chat, Object.fromEntries(ids.map((id) => [`star:${id}`, on])));
}
