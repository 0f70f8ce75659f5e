import { useComputed } from "@preact/signals";
import { useState } from "preact/hooks";
import { PlainMark, showEncryption, Warning } from "../encryption/marks";
import { Outlook, Unreadable } from "../encryption/unreadable";
import { isFile, isGroup, isNotice, isPlaceholder, isQuiet, isSuspect, textOf, type Message } from "../history/model";
import { countReactions, type Tick } from "../history/rules";
import { isChannel, summaryOf, whyReadOnly } from "../state/chats";
import { openChat, wantedMessage } from "../state/navigation";
import { nameOf } from "../state/people";
import { retry } from "../state/sending";
import { me } from "../state/session";
import { maxReaders } from "../text/describe";
import { colorOf, formatTime, isOnlyEmoji, isRightToLeft, opening } from "../text/format";
import { Avatar } from "../ui/Avatar";
import { Icon } from "../ui/Icon";
import { RichText } from "../ui/RichText";
import { attempt } from "../ui/toast";
import { react, showMessageMenu, startReply } from "./actions";
import { ContactCard, LocationCard } from "./Cards";
import { FileView } from "./FileView";
import { Quote, Summary, Ticks } from "./Summary";

interface BubbleProps {
  message: Message;
  /** Starts a run of messages from one sender. */
  first: boolean;
  last: boolean;
  /** Only for the user's own messages. */
  tick: Tick | undefined;
}

export function Bubble({ message, first, last, tick }: BubbleProps) {
  const { chat, id, from, body, replyTo } = message;
  // Reading the conversation directly would render every bubble again for each new message.
  const channel = useComputed(() => isChannel(chat)).value;
  const writable = useComputed(() => !whyReadOnly(chat)).value;
  if (isNotice(body)) {
    return (
      <div class={body.type === "readers" && !isQuiet(body) ? "message notice alarming" : "message notice"} data-id={id}>
        <span>
          {summaryOf(message)}
          {message.state && (message.error ? `. Not sent: ${message.error}` : " (waiting)")}
          {body.type === "readers" && body.users.length > maxReaders && (
            <details>
              <summary>All usernames</summary>
              {body.users.join(", ")}
            </details>
          )}
          {body.type === "trust" && from !== me() && (
            <>
              {". "}
              <button type="button" class="link-button" onClick={() => showEncryption(from)}>
                Details
              </button>
            </>
          )}
        </span>
      </div>
    );
  }

  const own = from === me();
  const named = isGroup(chat) && !own && !channel;
  const text = textOf(body);
  const missed = (tick === "unreadable" || tick === "undelivered" || tick === "unconfirmed") && body.type !== "deleted";
  const picture = body.type === "image" || body.type === "video";
  const look = [picture && "picture", picture && !text && !message.error && !missed && !isSuspect(message.protection) && "bare", body.type === "text" && !replyTo && isOnlyEmoji(text) && "emoji"];
  const onContextMenu = (event: MouseEvent) => {
    // Links and selected text keep the browser's menu.
    if (!(event.target as Element).closest("a") && getSelection()?.isCollapsed) showMessageMenu(event, message);
  };
  const onClick = (event: MouseEvent) => {
    // A touch screen has no hover to show the menu's button.
    if (matchMedia("(hover: none)").matches && !(event.target as Element).closest("a, button, input, video")) showMessageMenu(event, message);
  };
  return (
    <article class={`message ${own ? "own" : ""} ${first ? "first" : ""} ${named ? "named" : ""}`} data-id={id}>
      {named && first && (
        <button type="button" class="message-avatar" tabIndex={-1} aria-label={`Write to ${nameOf(from)}`} title={from} onClick={() => openChat(from)}>
          <Avatar id={from} size={30} />
        </button>
      )}
      <div class="message-body">
        <div class={`bubble ${look.filter(Boolean).join(" ")}`} onContextMenu={onContextMenu} onClick={onClick}>
          <bdi class={named && first ? `sender ellipsis color-${colorOf(from)}` : "visually-hidden"}>{own ? "You" : nameOf(from)}</bdi>
          {replyTo && (
            <button type="button" class="quote-button" title="Go to the original message" onClick={() => (wantedMessage.value = replyTo)}>
              <Quote chat={chat} id={replyTo} />
            </button>
          )}
          {isFile(body) && <FileView message={message} content={body} />}
          {body.type === "location" && <LocationCard place={body} />}
          {body.type === "contact" && <ContactCard card={body} />}
          <div class="bubble-text" dir={isRightToLeft(text) ? "rtl" : "ltr"}>
            {text && <Text text={text} />}
            {(body.type === "deleted" || body.type === "raw") && (
              <span class="placeholder">
                <Summary message={message} />
              </span>
            )}
            <span class="meta">
              {message.editOrder !== undefined && <span>Edited</span>}
              <PlainMark message={message} />
              {message.expiresAt && <Icon name="timer" size={13} label="Disappears" />}
              <time dateTime={new Date(message.time).toISOString()}>{formatTime(message.time)}</time>
              {tick && <Ticks tick={tick} message={message} />}
            </span>
          </div>
          <Warning protection={message.protection} />
          {isPlaceholder(message) && <Outlook message={message} />}
          {missed && <Unreadable message={message} unconfirmed={tick === "unconfirmed"} />}
          {message.state === "failed" && (
            <p class="failure">
              Not sent. {message.error}{" "}
              <button type="button" class="link-button" onClick={() => attempt(retry(message))}>
                Try again
              </button>
            </p>
          )}
        </div>
        {message.reactions && <Reactions message={message} writable={writable} />}
      </div>
      <button type="button" class="icon-button message-menu" tabIndex={last ? 0 : -1} aria-label="Message actions" aria-haspopup="menu" onClick={(event) => showMessageMenu(event, message)}>
        <Icon name="more" size={18} />
      </button>
      {writable && !message.state && body.type !== "deleted" && (
        <button type="button" class="icon-button desktop-only" tabIndex={-1} aria-label="Reply" title="Reply" onClick={() => startReply(message)}>
          <Icon name="reply" size={18} />
        </button>
      )}
    </article>
  );
}

function Text({ text }: { text: string }) {
  const [whole, setWhole] = useState(false);
  const shown = whole ? text : opening(text);
  return (
    <>
      <span class="text" dir="auto">
        <RichText text={shown} />
        {shown !== text && "…"}
      </span>
      {shown !== text && (
        <button type="button" class="link-button" onClick={() => setWhole(true)}>
          Read more
        </button>
      )}
    </>
  );
}

function Reactions({ message, writable }: { message: Message; writable: boolean }) {
  const reactions = countReactions(message);
  if (reactions.length === 0) return null;
  return (
    <div class="reactions" role="group" aria-label="Reactions">
      {reactions.map(({ emoji, users }) => {
        const names = users.slice(0, 10).map((user) => (user === me() ? "You" : nameOf(user))).join(", ");
        return (
          <button key={emoji} type="button" aria-pressed={users.includes(me())} title={names} disabled={!writable} onClick={() => react(message, emoji)}>
            <bdi class="ellipsis">{emoji}</bdi>
            <span class="visually-hidden">{names}</span>
            {users.length > 1 && <span>{users.length}</span>}
          </button>
        );
      })}
    </div>
  );
}
