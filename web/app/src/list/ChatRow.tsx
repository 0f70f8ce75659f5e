import { useComputed } from "@preact/signals";
import { hasMark, isGroup, isNotice, tickOf, type Chat } from "../../../client/src/internal";
import { Summary, Ticks } from "../chat/Summary";
import { openReport } from "../encryption/reports";
import { chatTitle, isChannel } from "../state/chats";
import { draftOf } from "../state/drafts";
import { openChat, openChatId } from "../state/navigation";
import { nameIn, typingText } from "../state/people";
import { me } from "../state/session";
import { formatWhen } from "../text/format";
import { plural, t } from "../text/language";
import { Avatar } from "../ui/Avatar";
import { BotMark } from "../ui/BotMark";
import { Icon } from "../ui/Icon";
import { showMenu } from "../ui/Menu";
import { attempt } from "../ui/toast";
import { isUnread } from "./arrange";
import { useLastAlbum } from "./lastAlbum";

export function ChatRow({ chat, onOpen }: { chat: Chat; onOpen?: () => void }) {
  const { id, time } = chat;
  const unread = chat.unread.length;
  const muted = chat.mute !== undefined;
  const report = openReport(chat);
  // Opening a chat renders two rows, and not all.
  const current = useComputed(() => openChatId.value === id).value;
  const open = () => {
    openChat(id);
    onOpen?.();
  };
  const openMenu = (event: MouseEvent) => {
    event.preventDefault();
    attempt(import("../chat/actions").then(({ chatMenu }) => showMenu(event, t("Chat menu"), chatMenu(id))));
  };
  return (
    <li>
      <button
        type="button"
        class={`row chat-row ${isUnread(chat) && !muted ? "unread" : ""}`}
        aria-current={current}
        onClick={open}
        onContextMenu={openMenu}
      >
        <Avatar id={id} size={48} />
        <span class="row-text">
          <span class="row-line">
            <bdi class="row-title ellipsis">{chatTitle(id)}</bdi>
            <BotMark user={id} />
            {time > 0 && <span class="row-time">{formatWhen(time)}</span>}
          </span>
          <span class="row-line muted">
            <Preview chat={chat} current={current} />
            {report && <span class="ticks unreadable" title={report.text}><Icon name="alert" size={16} label={report.text} /></span>}
            {Boolean(chat.refusedChanges?.length) && <span class="ticks failed"><Icon name="alert" size={16} label={t("Not sent")} /></span>}
            {muted && <Icon name="bellOff" size={16} label={t("Muted")} />}
            {hasMark(chat, "pin") && <Icon name="pin" size={16} label={t("Pinned")} />}
            {unread === 0 && isUnread(chat) && <span class="badge dot" role="img" aria-label={t("Marked as unread")} />}
            {chat.unread.includes(chat.mentioned ?? -1) && <span class="badge" role="img" aria-label={t("You are mentioned")}>@</span>}
            {unread > 0 && (
              <span class={muted ? "badge quiet" : "badge"}>
                {unread > 999 ? "999+" : unread}
                <span class="visually-hidden"> {plural(unread, "after a number|unread", "after a number|unread")}</span>
              </span>
            )}
          </span>
        </span>
      </button>
    </li>
  );
}

function Preview({ chat, current }: { chat: Chat; current: boolean }) {
  const { id, missed } = chat;
  const last = missed?.from === me() ? missed : chat.last;
  const album = useLastAlbum(chat, last);
  const typing = typingText(id);
  if (typing) return <span class="preview ellipsis typing">{typing}</span>;
  const draft = current ? "" : draftOf(id).text.trim();
  if (draft) {
    return (
      <span class="preview ellipsis">
        <span class="typing">{t("Draft:")}</span> <bdi>{draft.slice(0, 200)}</bdi>
      </span>
    );
  }
  if ((chat.sealed?.at(-1)?.clock ?? "") > (last?.position ?? "")) return <span class="preview ellipsis"><Icon name="lock" size={16} />{t("Encrypted messages")}</span>;
  const spoken = last && !isNotice(last.body) && last.body.type !== "deleted";
  return (
    <span class="preview ellipsis">
      {spoken && last.from === me() && <Ticks tick={tickOf(last, chat)} message={last} />}
      {spoken && last.from !== me() && isGroup(id) && !isChannel(id) && (
        <>
          <bdi>{nameIn(last)}</bdi>:{" "}
        </>
      )}
      {last && <Summary message={album[0] ?? last} count={album.length} />}
    </span>
  );
}
