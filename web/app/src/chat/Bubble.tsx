import { computed, useComputed } from "@preact/signals";
import { useMemo, useState } from "preact/hooks";
import { isFile, isGroup, isImageOrVideo, isMentioned, isNotice, isPlaceholder, isQuiet, isSuspect, pollOf, textOf, type Message } from "../../../client/src/internal";
import { PlainMark, showEncryption, Warning } from "../encryption/marks";
import { LostChanges, Outlook, Unreadable } from "../encryption/unreadable";
import { plugins } from "../plugins";
import { chatOf, isChannel, summaryOf, whyReadOnly } from "../state/chats";
import { openChat, wantedMessage } from "../state/navigation";
import { isFormerOwner, nameIn } from "../state/people";
import { retry } from "../state/sending";
import { me } from "../state/session";
import { isStarred } from "../state/stars";
import { maxReaders, shownText } from "../text/describe";
import { describeError } from "../text/errors";
import { colorOf, formatTime, isOnlyEmoji, isRightToLeft, opening } from "../text/format";
import { plural, rightToLeft, t } from "../text/language";
import { Avatar } from "../ui/Avatar";
import { BotMark } from "../ui/BotMark";
import { Icon } from "../ui/Icon";
import { attempt } from "../ui/toast";
import { showMessageMenu, startReply } from "./actions";
import { Album, FurtherReactions } from "./Album";
import type { BubbleRow } from "./albums";
import { ContactCard, LocationCard } from "./Cards";
import { FileView } from "./FileView";
import { Formatted } from "./Formatted";
import { MessageChoice } from "./MessageChoice";
import { PollCard } from "./PollCard";
import { Quote } from "./Quote";
import { Reactions } from "./Reactions";
import { selection } from "./selection";
import { Summary, Ticks } from "./Summary";

/** The menu's button is a message's keyboard stop, so its name has this much of the message. */
const spokenLength = 200;

interface BubbleProps extends BubbleRow {
  last: boolean;
  /** A search hit, a quote or a mention has led here, so a long text is not folded. */
  wanted: boolean;
}

export function Bubble({ message, album, first, last, wanted, tick }: BubbleProps) {
  const messages = album ?? [message];
  const { chat, id, from, body, replyTo } = message;
  // Reading the conversation directly would render every bubble again for each new message.
  const channel = useComputed(() => isChannel(chat)).value;
  const writable = useComputed(() => !whyReadOnly(chat)).value;
  const selecting = useComputed(() => selection.value !== undefined).value;
  const ids = messages.map((one) => one.id).join(" ");
  const starred = useMemo(() => computed(() => messages.some((one) => isStarred(chat, one.id))), [ids]).value;
  const changedLately = useMemo(() => computed(() => chatOf(chat)?.sentChanges?.some(({ target }) => messages.some((one) => one.id === target))), [ids]).value;
  const changed = changedLately || messages.some((one) => one.earlierChanges);
  const missed = (tick === "unreadable" || tick === "undelivered" || tick === "unconfirmed") && body.type !== "deleted";
  if (isNotice(body)) {
    return (
      <div class={body.type === "readers" && !isQuiet(body) ? "message notice alarming" : "message notice"} data-id={id}>
        <span>
          {summaryOf(message)}
          {message.state && (message.problem ? `. ${t("Not sent: {reason}", { reason: describeError(message.problem) })}` : ` ${t("(waiting)")}`)}
          {body.type === "readers" && body.users.length > maxReaders && (
            <details>
              <summary>{t("All usernames")}</summary>
              {body.users.join(", ")}
            </details>
          )}
          {body.type === "trust" && from !== me() && (
            <>
              {". "}
              <button type="button" class="link-button" onClick={() => showEncryption(from)}>
                {t("Details")}
              </button>
            </>
          )}
        </span>
        {missed && body.type === "timer" && <Unreadable message={message} unconfirmed={tick === "unconfirmed"} />}
      </div>
    );
  }

  const own = from === me();
  const named = isGroup(chat) && !own && !channel;
  const poll = pollOf(message);
  const card = plugins.card?.(message);
  const text = poll || card ? "" : shownText(textOf(body));
  const name = own ? t("You") : nameIn(message);
  const { time } = album?.at(-1) ?? message;
  const photos = isFile(body) && album;
  const summary = photos ? `${plural(photos.length, "{count} photo", "{count} photos")} ${text}` : summaryOf(message, messages.length);
  const menuLabel = `${t("Message actions")}: ${name}, ${formatTime(time)}, ${summary.slice(0, spokenLength)}`;
  const onContextMenu = (event: MouseEvent) => {
    // Links and selected text keep the browser's menu.
    if (!(event.target as Element).closest("a") && getSelection()?.isCollapsed) showMessageMenu(event, messages);
  };
  const onClick = (event: MouseEvent) => {
    // A touch screen has no hover to show the menu's button.
    if (matchMedia("(hover: none)").matches && !(event.target as Element).closest("a, button, input, label, video")) showMessageMenu(event, messages);
  };
  return (
    <article class={`message ${own ? "own" : ""} ${first ? "first" : ""} ${named ? "named" : ""}`} data-id={id} data-album={album && ids}>
      {selecting && <MessageChoice messages={messages} />}
      {named && first && (
        <button type="button" class="message-avatar" tabIndex={-1} aria-label={t("Write to {name}", { name })} title={from} onClick={() => openChat(from)}>
          <Avatar id={from} size={30} former={isFormerOwner(from, message)} />
        </button>
      )}
      <div class="message-body" inert={selecting && !photos}>
        <div class={bubbleClasses(message, text, missed)} onContextMenu={onContextMenu} onClick={onClick}>
          <bdi class={named && first ? `sender ellipsis color-${colorOf(from)}` : "visually-hidden"}>{name}<BotMark user={from} /></bdi>
          {"forwarded" in body && <p class="forwarded"><Icon name="forward" size={14} />{t("Forwarded")}</p>}
          {replyTo && (
            <button type="button" class="quote-button" title={t("Go to the original message")} onClick={() => (wantedMessage.value = replyTo)}>
              <Quote chat={chat} id={replyTo} />
            </button>
          )}
          {photos ? <Album chat={chat} messages={photos} selecting={selecting} writable={writable} /> : isFile(body) && <FileView message={message} content={body} />}
          {body.type === "location" && <LocationCard place={body} />}
          {body.type === "contact" && <ContactCard card={body} />}
          {card ?? (poll && <PollCard message={message} poll={poll} />)}
          <div class="bubble-text" dir={(text ? isRightToLeft(text) : rightToLeft) ? "rtl" : "ltr"}>
            {text && <Text text={text} mentions={message.mentions} unfolded={wanted} />}
            {(body.type === "deleted" || body.type === "raw" || (body.type === "text" && !body.text && !card)) && (
              <span class="placeholder">
                <Summary message={message} count={messages.length} />
              </span>
            )}
            <span class="meta">
              {message.editOrder !== undefined && <span>{t("Edited")}</span>}
              {starred && body.type !== "deleted" && <Icon name="star" size={12} label={t("Starred")} />}
              <PlainMark message={message} />
              {message.expiresAt && <Icon name="timer" size={13} label={t("Disappears")} />}
              <time dir="auto" dateTime={new Date(time).toISOString()}>{formatTime(time)}</time>
              {tick && <Ticks tick={tick} message={message} />}
            </span>
          </div>
          <Warning protection={message.protection} />
          {message.changeRefused && body.type !== "deleted" && <p class="failure warning">{t("An edit or deletion of this message was ignored. It came from an unapproved device, or with a new safety number that you had not verified.")}</p>}
          {message.removalRefused && body.type !== "deleted" && <p class="failure warning">{t("Someone asked to remove this message. This device cannot confirm their right to, and has kept it.")}</p>}
          {isPlaceholder(message) && <Outlook message={message} />}
          {missed && <Unreadable message={message} unconfirmed={tick === "unconfirmed"} />}
          {changed && messages.map((one) => <LostChanges key={one.id} message={one} />)}
          {message.state === "failed" && (
            <p class="failure">
              {t("Not sent.")} {describeError(message.problem)}{" "}
              <button type="button" class="link-button" onClick={() => attempt(retry(message))}>
                {t("Try again")}
              </button>
            </p>
          )}
        </div>
        {photos ? <FurtherReactions messages={photos} writable={writable} /> : message.reactions && <Reactions message={message} writable={writable} />}
      </div>
      <button type="button" class="icon-button message-menu" tabIndex={last ? 0 : -1} aria-label={menuLabel} aria-haspopup="menu" onClick={(event) => showMessageMenu(event, messages)}>
        <Icon name="more" size={18} />
      </button>
      {writable && !message.state && body.type !== "deleted" && (
        <button type="button" class="icon-button desktop-only" tabIndex={-1} aria-label={t("Reply")} title={t("Reply")} onClick={() => startReply(message)}>
          <Icon name="reply" size={18} />
        </button>
      )}
    </article>
  );
}

function bubbleClasses({ from, body, replyTo, mentions, problem, protection }: Message, text: string, missed: boolean): string {
  const isPicture = isImageOrVideo(body);
  const hasWarning = problem !== undefined || missed || isSuspect(protection);
  const isOnlyPicture = isPicture && !text && !hasWarning;
  const isLargeEmoji = body.type === "text" && !replyTo && isOnlyEmoji(text);
  const mentionsMe = from !== me() && isMentioned(me(), mentions);

  const classes = ["bubble", isPicture && "picture", isOnlyPicture && "bare", isLargeEmoji && "emoji", mentionsMe && "mentioned"];
  return classes.filter(Boolean).join(" ");
}

function Text({ text, mentions, unfolded }: { text: string; mentions?: string[]; unfolded: boolean }) {
  const [whole, setWhole] = useState(false);
  const shown = whole || unfolded ? text : opening(text);
  return (
    <>
      <span class="text" dir="auto">
        <Formatted text={shown} mentions={mentions} />
        {shown !== text && "…"}
      </span>
      {shown !== text && (
        <button type="button" class="link-button" onClick={() => setWhole(true)}>
          {t("Read more")}
        </button>
      )}
    </>
  );
}
