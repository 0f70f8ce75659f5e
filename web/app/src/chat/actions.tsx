// The menus of a conversation and of a message.
import { isFile, textOf, type Message } from "../history/model";
import { timerAt } from "../history/rules";
import { plugins } from "../plugins";
import { vault } from "../recovery/state";
import { chatOf, clearChat, markRead, whyReadOnly } from "../state/chats";
import { updateDraft } from "../state/drafts";
import { closeChat, openChatId } from "../state/navigation";
import { amendMessage, removeMessage, send } from "../state/sending";
import { me } from "../state/session";
import { formatPeriod } from "../text/format";
import { Choices } from "../ui/Choices";
import { closeDialog, confirm, showDialog } from "../ui/Dialog";
import { Icon } from "../ui/Icon";
import { closeMenu, showMenu, type MenuItem } from "../ui/Menu";
import { lazy } from "../ui/Panel";
import { attempt, toast } from "../ui/toast";
import { saveFile } from "./files";

export const EmojiPicker = lazy(() => import("./dialogs/EmojiPicker").then((m) => m.EmojiPicker), closeDialog);
const Forward = lazy(() => import("./dialogs/Share").then((m) => m.Forward), closeDialog);
const MessageInfo = lazy(() => import("./dialogs/MessageInfo").then((m) => m.MessageInfo), closeDialog);

const quickReactions = ["👍", "❤️", "😂", "😮", "😢", "🙏"];
const timerChoices = [0, 30, 300, 3600, 86_400, 7 * 86_400, 90 * 86_400];

function ownCopies(): string {
  return vault.peek()?.active ? "this device and your vault" : "this device";
}

export function chatMenu(chat: string): MenuItem[] {
  const items = plugins.chatMenu(chat);
  if (chatOf(chat)?.unread.length) items.push({ label: "Mark as read", icon: "checks", run: () => attempt(markRead(chat)) });
  if (!whyReadOnly(chat)) items.push({ label: "Disappearing messages", icon: "timer", run: () => chooseTimer(chat) });
  const stays = chatOf(chat)?.group && !chatOf(chat)?.left;
  const label = stays ? "Clear chat" : "Delete chat";
  const clear = async () => {
    if (!(await confirm(`${label}?`, `This deletes its messages from ${ownCopies()}. Others keep their copies.`, label))) return;
    if (!stays && openChatId.value === chat) closeChat();
    await markRead(chat);
    await clearChat(chat);
  };
  return [...items, { label, icon: "trash", danger: true, run: () => attempt(clear()) }];
}

/** Closes the conversation, and puts the focus on its row of the list. */
export function leaveChat(): void {
  const row = document.querySelector<HTMLElement>(".chat-row[aria-current=true]");
  closeChat();
  requestAnimationFrame(() => row?.focus());
}

function chooseTimer(chat: string): void {
  const current = timerAt(chatOf(chat));
  const seconds = [...new Set([...timerChoices, current])].sort((a, b) => a - b);
  showDialog(
    <Choices
      title="Disappearing messages"
      text="New messages in this chat are deleted for everyone this long after they were sent. Anyone can still save a copy before that."
      options={seconds.map((value): [number, string] => [value, value ? formatPeriod(value) : "Off"])}
      value={current}
      onChoose={(seconds) => attempt(send(chat, { type: "timer", seconds }))}
    />,
  );
}

/** Sets the user's reaction, or removes it if it is this emoji already. */
export function react(message: Message, emoji: string): void {
  const same = message.reactions?.some((reaction) => reaction.user === me() && reaction.emoji === emoji);
  attempt(amendMessage(message, { type: "reaction", emoji: same ? "" : emoji }));
}

export function mayEdit({ from, state, body }: Message): boolean {
  return from === me() && !state && (body.type === "text" || isFile(body));
}

export function startReply({ chat, id }: Message): void {
  updateDraft(chat, { replyTo: id, edit: undefined });
}

export function startEdit({ chat, id, body }: Message): void {
  updateDraft(chat, { edit: { id, text: textOf(body) } });
}

export function showMessageMenu(event: MouseEvent, message: Message): void {
  const { chat, body, state } = message;
  const accepted = !state && body.type !== "deleted";
  const answerable = accepted && !whyReadOnly(chat);
  const text = textOf(body);
  const items: (MenuItem | false)[] = [
    answerable && { label: "Reply", icon: "reply", run: () => startReply(message) },
    answerable && mayEdit(message) && { label: "Edit", icon: "edit", run: () => startEdit(message) },
    // A page that is served over plain http has no clipboard.
    text !== "" && "clipboard" in navigator && { label: "Copy text", icon: "copy", run: () => attempt(navigator.clipboard.writeText(text).then(() => toast("Copied."))) },
    isFile(body) && { label: "Save", icon: "download", run: () => attempt(saveFile(message, body.media)) },
    accepted && body.type !== "raw" && { label: "Forward", icon: "forward", run: () => showDialog(<Forward message={message} />) },
    { label: "Details", icon: "info", run: () => showDialog(<MessageInfo message={message} />) },
    // The outbox cannot take a message back, because the server may have it already.
    state !== "queued" && { label: "Delete for me", icon: "trash", danger: true, run: () => attempt(deleteHere(message)) },
    (answerable || state === "queued") && message.from === me() && { label: "Delete for everyone", icon: "trash", danger: true, run: () => attempt(deleteEverywhere(message)) },
  ];
  showMenu(event, "Message actions", items.filter((item) => item !== false), answerable && <QuickReactions message={message} />);
}

async function deleteHere(message: Message): Promise<void> {
  if (await confirm("Delete for me?", `This deletes the message from ${ownCopies()} only.`, "Delete")) await removeMessage(message);
}

async function deleteEverywhere(message: Message): Promise<void> {
  if (await confirm("Delete for everyone?", "Everyone in this chat will see that you deleted a message.", "Delete")) await amendMessage(message, { type: "delete" });
}

function QuickReactions({ message }: { message: Message }) {
  const mine = message.reactions?.find((reaction) => reaction.user === me())?.emoji;
  const closing = (run: () => void) => () => {
    closeMenu();
    run();
  };
  return (
    <div class="quick-reactions" role="group" aria-label="React">
      {quickReactions.map((emoji) => (
        <button key={emoji} type="button" role="menuitem" class={emoji === mine ? "chosen" : ""} onClick={closing(() => react(message, emoji))}>
          {emoji}
        </button>
      ))}
      <button type="button" role="menuitem" aria-label="More reactions" onClick={closing(() => showDialog(<EmojiPicker onPick={(emoji) => react(message, emoji)} />))}>
        <Icon name="plus" size={20} />
      </button>
    </div>
  );
}
