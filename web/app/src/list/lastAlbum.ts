// A chat's row has only its last message, and an album's caption is on its first.
import { useEffect, useState } from "preact/hooks";
import type { Chat, Message } from "../../../client/src/internal";
import { continuesAlbum, mayFollowInAlbum, wereSentTogether } from "../chat/albums";
import { storage } from "../history/database";
import { attempt } from "../ui/toast";

/** Oldest first. */
async function albumEndingWith(last: Message): Promise<Message[]> {
  const album: Message[] = [];
  const isBeforeAlbum = (message: Message) => {
    const [next] = album;
    if (next && !continuesAlbum(message, next)) return true;
    if (next || message.id === last.id) album.unshift(message);
    return false;
  };
  await storage.read((tables) => tables.findLast(last.chat, isBeforeAlbum));
  return album;
}

/** The album that ends with the message `last` of this chat. It is empty until it has been read. */
export function useLastAlbum(chat: Chat, last: Message | undefined): Message[] {
  const [album, setAlbum] = useState<Message[]>([]);
  const mayEndAlbum = last !== undefined && mayFollowInAlbum(last);
  useEffect(() => {
    if (!mayEndAlbum) return;
    let current = true;
    attempt(albumEndingWith(last).then((found) => current && setAlbum(found)));
    return () => (current = false);
  }, [chat]);
  // While an album arrives, the row keeps what was read for its earlier photos.
  const end = album.at(-1);
  return mayEndAlbum && end && wereSentTogether(end, last) ? album : [];
}
