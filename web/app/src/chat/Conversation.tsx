import { useEffect, useState } from "preact/hooks";
import { LockButton, Refusal } from "../encryption/marks";
import { isGroup } from "../history/model";
import { timerAt } from "../history/rules";
import { ChatSearch } from "../list/Search";
import { plugins } from "../plugins";
import { chatOf, chatTitle, isChannel, refreshGroup, whyReadOnly } from "../state/chats";
import { openDetails, panels } from "../state/navigation";
import { presenceText, profileOf, typingText } from "../state/people";
import { formatPeriod, plural } from "../text/format";
import { Avatar } from "../ui/Avatar";
import { Icon, IconButton } from "../ui/Icon";
import { MenuButton } from "../ui/Menu";
import { chatMenu, leaveChat } from "./actions";
import { attach, Composer } from "./Composer";
import { Timeline } from "./Timeline";

export function Conversation({ id }: { id: string }) {
  const [dragging, setDragging] = useState(false);
  const missing = !isGroup(id) && profileOf(id).missing;
  const reason = missing ? `There is no account with the username “${id}”. Usernames are case-sensitive.` : whyReadOnly(id);
  const notice = reason ? <p>{reason}</p> : plugins.composerNotice(id);
  useEffect(() => {
    // No event reports a channel's number of subscribers. Offline, the stored one will do.
    if (isChannel(id)) refreshGroup(id).catch(() => undefined);
  }, [id]);

  const onDrag = (event: DragEvent) => {
    if (notice || !event.dataTransfer?.types.includes("Files")) return;
    event.preventDefault();
    setDragging(event.type === "dragover");
    if (event.type === "drop") attach(id, event.dataTransfer.files);
  };
  return (
    <section class="conversation" aria-label="Conversation" onDragOver={onDrag} onDrop={onDrag}>
      <Header id={id} />
      <Timeline chat={id} />
      {!notice && <Refusal chat={id} />}
      {notice ? <div class="composer-notice">{notice}</div> : <Composer chat={id} />}
      {dragging && (
        <div class="drop-zone" onDragLeave={() => setDragging(false)}>
          Drop files to send them
        </div>
      )}
    </section>
  );
}

function Header({ id }: { id: string }) {
  const chat = chatOf(id);
  const members = chat?.left ? 0 : (chat?.group?.memberCount ?? 0);
  const typing = typingText(id);
  // The username tells apart people who have chosen the same name.
  const status = typing || (isGroup(id) ? members > 0 && plural(members, isChannel(id) ? "subscriber" : "member") : [chatTitle(id) !== id && id, presenceText(id)].filter(Boolean).join(" · "));
  const timer = timerAt(chat);
  const replaceDetails = (open: () => void) => () => {
    panels.details.value = [];
    open();
  };
  const search = replaceDetails(() => openDetails(<ChatSearch chat={id} />));
  return (
    <div class="bar">
      <IconButton class="phone-only" icon="back" label="Back to chats" onClick={leaveChat} />
      <h2>
        <button type="button" class="chat-title" title="Chat details" onClick={replaceDetails(() => plugins.openInfo(id))}>
          <Avatar id={id} size={40} />
          <span class="row-text">
            <bdi class="ellipsis">{chatTitle(id)}</bdi>
            <span class="hint ellipsis">
              <span class={typing ? "typing" : ""}>{status}</span>
              {timer > 0 && (
                <span class="timer">
                  <Icon name="timer" size={13} label="Messages disappear after" /> {formatPeriod(timer)}
                </span>
              )}
            </span>
          </span>
        </button>
      </h2>
      <LockButton chat={id} />
      <plugins.ChatButtons chat={id} />
      <IconButton class="desktop-only" icon="search" label="Search this chat" onClick={search} />
      <MenuButton label="Chat menu" items={() => [{ label: "Search", icon: "search", run: search }, ...chatMenu(id)]} />
    </div>
  );
}
