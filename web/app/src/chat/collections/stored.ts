// Reads sets of messages for the selection, the stars, the gallery and the export. None of them keeps a copy.
import { useEffect, useState } from "preact/hooks";
import { isNotice, type Message } from "../../../../client/src/internal";
import { serverTime } from "../../history/clock";
import { onChange } from "../../history/database";
import { findMessages, getMessage, positionBefore } from "../../history/queries";
import { coalesce } from "../../state/keyed";
import { attempt } from "../../ui/toast";

const pageSize = 1000;

/** A message that has disappeared may still be stored for a moment. */
export function isPresent({ body, expiresAt = Infinity }: Message): boolean {
  return body.type !== "deleted" && !isNotice(body) && expiresAt > serverTime();
}

/** Oldest first. */
export async function messagesById(chat: string, ids: string[]): Promise<Message[]> {
  const found = await Promise.all(ids.map((id) => getMessage(chat, id)));
  return found.filter((message) => message !== undefined).sort((a, b) => (a.position < b.position ? -1 : 1));
}

/** The newest present messages that pass a test, newest first. */
export async function newestMessages(chat: string, wanted: (message: Message) => boolean, limit = Infinity): Promise<Message[]> {
  const found: Message[] = [];
  for (let end = "\uffff"; end && found.length < limit; ) {
    const start = await positionBefore(chat, end, pageSize);
    const page = await findMessages((store) => store.index("position").getAll(IDBKeyRange.bound([chat, start], [chat, end], false, true)));
    found.push(...page.filter((message) => isPresent(message) && wanted(message)).reverse());
    end = start;
  }
  return found.slice(0, limit);
}

/** Reads again whenever the conversation changes or, without one, any does. */
export function useStored<T>(chat: string | undefined, read: () => Promise<T>, inputs: unknown[] = []): T | undefined {
  const [value, setValue] = useState<T>();
  useEffect(() => {
    let current = true;
    const load = coalesce(async () => {
      const result = await read();
      if (current) setValue(result);
    });
    attempt(load());
    const stop = onChange((chats) => (!chat || chats.includes(chat)) && attempt(load()));
    return () => {
      current = false;
      stop();
    };
  }, [chat, ...inputs]);
  return value;
}
