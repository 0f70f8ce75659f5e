import { chatMenu } from "../chat/actions";
import { Summary, Ticks } from "../chat/Summary";
import { isGroup, isNotice, type Chat } from "../history/model";
import { tickOf } from "../history/rules";
import { plugins } from "../plugins";
import { chatTitle, isChannel } from "../state/chats";
import { draftOf } from "../state/drafts";
import { openChat, openChatId } from "../state/navigation";
import { nameOf, typingText } from "../state/people";
import { me } from "../state/session";
import { formatWhen } from "../text/format";
import { Avatar } from "../ui/Avatar";
import { Icon } from "../ui/Icon";
import { showMenu } from "../ui/Menu";

export function ChatRow({ chat, onOpen }: { chat: Chat; onOpen?: () => void }) {
  const { id, time } = chat;
  const unread = chat.unread.length;
  const muted = plugins.isMuted(id);
  const open = () => {
    openChat(id);
    onOpen?.();
  };
  return (
    <li>
      <button
        type="button"
        class={`row chat-row ${unread > 0 && !muted ? "unread" : ""}`}
        aria-current={openChatId.value === id}
        onClick={open}
        onContextMenu={(event) => showMenu(event, "Chat menu", chatMenu(id))}
      >
        <Avatar id={id} size={48} />
        <span class="row-text">
          <span class="row-line">
            <bdi class="row-title ellipsis">{chatTitle(id)}</bdi>
            {time > 0 && <span class="row-time">{formatWhen(time)}</span>}
          </span>
          <span class="row-line muted">
            <Preview chat={chat} />
            {muted && <Icon name="bellOff" size={16} label="Muted" />}
            {unread > 0 && (
              <span class={muted ? "badge quiet" : "badge"}>
                {unread > 999 ? "999+" : unread}
                <span class="visually-hidden"> unread</span>
              </span>
            )}
          </span>
        </span>
      </button>
    </li>
  );
}

function Preview({ chat }: { chat: Chat }) {
  const { id, missed } = chat;
  const last = missed?.from === me() ? missed : chat.last;
  const typing = typingText(id);
  if (typing) return <span class="preview ellipsis typing">{typing}</span>;
  const draft = openChatId.value === id ? "" : draftOf(id).text.trim();
  if (draft) {
    return (
      <span class="preview ellipsis">
        <span class="typing">Draft:</span> <bdi>{draft.slice(0, 200)}</bdi>
      </span>
    );
  }
  const spoken = last && !isNotice(last.body) && last.body.type !== "deleted";
  return (
    <span class="preview ellipsis">
      {spoken && last.from === me() && <Ticks tick={tickOf(last, chat)} message={last} />}
      {spoken && last.from !== me() && isGroup(id) && !isChannel(id) && (
        <>
          <bdi>{nameOf(last.from)}</bdi>:{" "}
        </>
      )}
      {last && <Summary message={last} />}
    </span>
  );
}
