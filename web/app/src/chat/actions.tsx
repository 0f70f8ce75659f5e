// The menus of a conversation and of a message.
import { isFile, isUserId, mayEdit, pollOf, textOf, timerAt, type Message } from "../../../client/src/internal";
import { checkLock } from "../encryption/state";
import { getMessage } from "../history/queries";
import { arrangeMenu } from "../list/arrange";
import { showReport } from "../panels/showReport";
import { plugins } from "../plugins";
import { vault } from "../recovery/state";
import { chatOf, clearChat, isChannel, mayVoteAndDelete, timelineOf, whyReadOnly } from "../state/chats";
import { draftOf, updateDraft, type Draft } from "../state/drafts";
import { closeChat, openChatId } from "../state/navigation";
import { removeMessage, send, sendChange } from "../state/sending";
import { checkHistory, patiently } from "../state/past";
import { client, me, requireConnection, serverHistory } from "../state/session";
import { isStarred, setStarred } from "../state/stars";
import { formatPeriod } from "../text/format";
import { plural, t } from "../text/language";
import { Choices } from "../ui/Choices";
import { askToDiscard, closeDialog, confirm, showDialog } from "../ui/Dialog";
import { Icon } from "../ui/Icon";
import { closeMenu, showMenu, type MenuItem } from "../ui/Menu";
import { lazy } from "../ui/Panel";
import { attempt, toast } from "../ui/toast";
import { saveFile } from "./files";
import { endSelection, toggleSelected } from "./selection";

export const EmojiPicker = lazy(() => import("./dialogs/EmojiPicker").then((m) => m.EmojiPicker), closeDialog);
const Forward = lazy(() => import("./dialogs/Forward").then((m) => m.Forward), closeDialog);
const MessageInfo = lazy(() => import("./dialogs/MessageInfo").then((m) => m.MessageInfo), closeDialog);

const quickReactions = ["👍", "❤️", "😂", "😮", "😢", "🙏"];
const timerChoices = [0, 30, 300, 3600, 86_400, 7 * 86_400, 90 * 86_400];

function describeClearing(chat: string): string {
  const onServer = serverHistory.peek() && !isChannel(chat);
  if (vault.peek()?.active) return onServer ? t("This deletes its messages from this device and your backup, and from your history on the server. Others keep their copies.") : t("This deletes its messages from this device and your backup. Others keep their copies.");
  return onServer ? t("This deletes its messages from this device, and from your history on the server. Others keep their copies.") : t("This deletes its messages from this device. Others keep their copies.");
}

export function chatMenu(chat: string): MenuItem[] {
  const items = [...arrangeMenu(chat), ...plugins.chatMenu(chat)];
  if (!whyReadOnly(chat)) items.push({ label: t("Disappearing messages"), icon: "timer", run: () => chooseTimer(chat) });
  if (isUserId(chat) && chat !== me()) items.push({ label: t("verb|Report"), icon: "alert", run: () => showReport(chat, chat) });
  const stays = chatOf(chat)?.group && !chatOf(chat)?.left;
  const label = stays ? t("Clear chat") : t("Delete chat");
  const clear = async () => {
    await checkHistory();
    if (!(await confirm(t("{action}?", { action: label }), describeClearing(chat), label))) return;
    if (!stays && openChatId.value === chat) closeChat();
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
      title={t("Disappearing messages")}
      text={t("New messages in this chat are deleted for everyone this long after they were sent. Anyone can still save a copy before that.")}
      options={seconds.map((value): [number, string] => [value, value ? formatPeriod(value) : t("Off")])}
      value={current}
      onChoose={(seconds) => attempt(send(chat, { type: "timer", seconds }))}
    />,
  );
}

/** Sets the user's reaction, or removes it if it is this emoji already. */
export function react(message: Message, emoji: string): void {
  const same = message.reactions?.some((reaction) => reaction.user === me() && reaction.emoji === emoji);
  attempt(timelineOf(message.chat).react(message.id, same ? "" : emoji));
}

export function mayForward({ state, body }: Message): boolean {
  return !state && body.type !== "deleted" && body.type !== "raw";
}

export function mayAnswer({ chat, state, body }: Message): boolean {
  return !state && body.type !== "deleted" && !whyReadOnly(chat);
}

/** `onSend` closes what covers the conversation. */
export function startForward(messages: Message[], onSend?: () => void): void {
  showDialog(<Forward messages={messages} onSend={onSend} />);
}

export function showDetails(message: Message): void {
  showDialog(<MessageInfo message={message} />);
}

/** Ends a conversation's edit in favor of `next`, but asks first if the user has changed its text. */
export function leaveEdit(chat: string, next: Partial<Draft> = {}): void {
  const { edit } = draftOf(chat);
  const leave = () => updateDraft(chat, { edit: undefined, ...next });
  if (!edit) return leave();
  attempt(getMessage(chat, edit.id).then((message) => (message && textOf(message.body) === edit.text ? leave() : askToDiscard(leave))));
}

export function startReply({ chat, id }: Message): void {
  leaveEdit(chat, { replyTo: id });
}

export function startEdit({ chat, id, body }: Message): void {
  leaveEdit(chat, { edit: { id, text: textOf(body) } });
}

async function saveFiles(messages: Message[]): Promise<void> {
  for (const message of messages) if (isFile(message.body)) await saveFile(message, message.body.media);
}

/**
 * The menu of a message, or of an album's photos. A reply, an edit or a reaction goes to the first of them.
 * `uncover` closes what covers the conversation, before an action that continues there.
 */
export function showMessageMenu(event: MouseEvent, messages: Message[], uncover?: () => void): void {
  const [message] = messages;
  if (!message) return;
  const { chat, body } = message;
  const ids = messages.map(({ id }) => id);
  const accepted = messages.every(({ state }) => !state) && body.type !== "deleted";
  const answerable = mayAnswer(message);
  const text = textOf(body);
  const starred = ids.some((id) => isStarred(chat, id));
  const inChat = (run: () => void) => () => {
    uncover?.();
    run();
  };
  const items: (MenuItem | false)[] = [
    answerable && { label: t("Reply"), icon: "reply", run: inChat(() => startReply(message)) },
    answerable && mayEdit(message, me()) && { label: t("Edit"), icon: "edit", run: inChat(() => startEdit(message)) },
    // A page that is served over plain http has no clipboard.
    text !== "" && "clipboard" in navigator && { label: t("Copy text"), icon: "copy", run: () => attempt(navigator.clipboard.writeText(text).then(() => toast(t("Copied.")))) },
    isFile(body) && { label: t("Save"), icon: "download", run: () => attempt(saveFiles(messages)) },
    messages.every(mayForward) && { label: t("Forward"), icon: "forward", run: () => startForward(messages, uncover) },
    accepted && { label: starred ? t("Unstar") : t("verb|Star"), icon: "star", run: () => attempt(setStarred(chat, ids, !starred)) },
    { label: t("Select"), icon: "check", run: inChat(() => toggleSelected(ids)) },
    { label: t("Details"), icon: "info", run: () => showDetails(messages.at(-1) ?? message) },
    accepted && message.from !== me() && isUserId(message.from) && { label: t("verb|Report"), icon: "alert", run: () => showReport(message.from, chat, message) },
    ...deletions(messages),
  ];
  showMenu(event, t("Message actions"), items.filter((item) => item !== false), answerable && !pollOf(message) && <QuickReactions message={message} />);
}

/** The ways of deleting that suit all these messages of one conversation. */
export function deletions(messages: Message[]): MenuItem[] {
  const chat = messages[0]?.chat;
  if (!chat) return [];
  const admin = (chatOf(chat)?.group?.role ?? "MEMBER") !== "MEMBER";
  const own = messages.every(({ from }) => from === me());
  const reachable = messages.every(({ state, body }) => state === "queued" || (!state && body.type !== "deleted" && mayVoteAndDelete(chat)));
  const item = (label: string, ask: (messages: Message[]) => Promise<boolean>, remove: (message: Message) => Promise<void>): MenuItem => {
    const run = async () => {
      if (!(await ask(messages))) return;
      endSelection();
      for (const message of messages) await patiently(() => remove(message));
    };
    return { label, icon: "trash", danger: true, run: () => attempt(run()) };
  };
  return [
    // The outbox cannot take a message back, because the server may have it already.
    messages.every(({ state }) => state !== "queued") && item(t("Delete for me"), askToDeleteHere, removeMessage),
    reachable && own && item(t("Delete for everyone"), askToDeleteEverywhere, deleteEverywhere),
    reachable && !own && admin && item(t("Remove for everyone"), askToRemove, deleteEverywhere),
  ].filter((way) => way !== false);
}

function askToDeleteHere(messages: Message[]): Promise<boolean> {
  const count = messages.length;
  const text = vault.peek()?.active
    ? plural(count, "This deletes the message from this device and your backup only.", "This deletes {count} messages from this device and your backup only.")
    : plural(count, "This deletes the message from this device only.", "This deletes {count} messages from this device only.");
  const kept = serverHistory.peek() && messages.some(({ state, protection }) => !state && protection !== "encrypted");
  const onServer = plural(count, "This deletes the message from this device and from your history on the server. Your other devices keep it.", "This deletes {count} messages from this device and from your history on the server. Your other devices keep them.");
  return confirm(t("Delete for me?"), kept ? onServer : text, t("Delete"));
}

async function askToDeleteEverywhere({ length }: Message[]): Promise<boolean> {
  await checkHistory();
  return confirm(t("Delete for everyone?"), plural(length, "Everyone in this chat will see that you deleted a message.", "Everyone in this chat will see that you deleted {count} messages."), t("Delete"));
}

function askToRemove({ length }: Message[]): Promise<boolean> {
  return confirm(t("Remove for everyone?"), plural(length, "Everyone in this chat will see that an admin removed a message.", "Everyone in this chat will see that an admin removed {count} messages."), t("Remove"));
}

async function deleteEverywhere(message: Message): Promise<void> {
  if (message.from === me()) return timelineOf(message.chat).delete(message.id);
  requireConnection();
  const lock = await checkLock(message.chat);
  if (!lock) throw new Error(t("the app could not get the keys for this chat. Try again later"));
  if (lock === "plain") return client().history.remove(message.chat, message.id);
  // In an encrypted chat, devices obey only the admin's own message.
  await sendChange(message, { type: "delete" });
  await client().recovery.forgetMessages(message.chat, [message.id]);
}

function QuickReactions({ message }: { message: Message }) {
  const mine = message.reactions?.find((reaction) => reaction.user === me())?.emoji;
  const closing = (run: () => void) => () => {
    closeMenu();
    run();
  };
  return (
    <div class="quick-reactions" role="group" aria-label={t("React")}>
      {quickReactions.map((emoji) => (
        <button key={emoji} type="button" role="menuitem" class={emoji === mine ? "chosen" : ""} onClick={closing(() => react(message, emoji))}>
          {emoji}
        </button>
      ))}
      <button type="button" role="menuitem" aria-label={t("More reactions")} onClick={closing(() => showDialog(<EmojiPicker onPick={(emoji) => react(message, emoji)} />))}>
        <Icon name="plus" size={20} />
      </button>
    </div>
  );
}
