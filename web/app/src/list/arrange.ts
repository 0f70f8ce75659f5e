// Which chats the list shows, in which order, and the menu items that change that.
import { computed, signal } from "@preact/signals";
import { hasMark, type Chat } from "../../../client/src/internal";
import { chatList, isStranger, markRead } from "../state/chats";
import { setMarks } from "../state/marks";
import { closeChat, openChatId } from "../state/navigation";
import { t } from "../text/language";
import type { MenuItem } from "../ui/Menu";
import { attempt } from "../ui/toast";

export const filter = signal<"all" | "unread" | "archived">("all");

export function isUnread(chat: Chat): boolean {
  return chat.unread.length > 0 || hasMark(chat, "unread");
}

function passes(chat: Chat): boolean {
  // The open chat keeps its row, although opening has read it.
  if (filter.value === "unread") return isUnread(chat) || chat.id === keptOpen.value;
  return hasMark(chat, "archive") === (filter.value === "archived");
}

const openAtFiltering = signal<string | undefined>(undefined);
const keptOpen = computed(() => (openChatId.value === openAtFiltering.value ? undefined : openChatId.value));

export function setFilter(value: typeof filter.value): void {
  openAtFiltering.value = openChatId.value;
  filter.value = value;
}

/** Requests come first, and then the pinned chats. */
export const shownChats = computed(() => {
  const rank = (chat: Chat) => (isStranger(chat.id) ? 2 : Number(hasMark(chat, "pin")));
  return chatList.value.filter(passes).sort((a, b) => rank(b) - rank(a));
});

export function arrangeMenu(id: string): MenuItem[] {
  const chat = chatList.value.find((chat) => chat.id === id);
  if (!chat || isStranger(id)) return [];
  const [pinned, archived] = [hasMark(chat, "pin"), hasMark(chat, "archive")];
  const read = () => attempt(Promise.all([markRead(id), hasMark(chat, "unread") && setMarks(id, { unread: false })]));
  const unread = () => {
    if (openChatId.value === id) closeChat();
    attempt(setMarks(id, { unread: true }));
  };
  return [
    { label: pinned ? t("Unpin chat") : t("Pin chat"), icon: "pin", run: () => attempt(setMarks(id, pinned ? { pin: false } : { pin: true, archive: false })) },
    { label: archived ? t("Unarchive chat") : t("Archive chat"), icon: "archive", run: () => attempt(setMarks(id, archived ? { archive: false } : { archive: true, pin: false })) },
    isUnread(chat) ? { label: t("Mark as read"), icon: "checks", run: read } : { label: t("Mark as unread"), icon: "chat", run: unread },
  ];
}
