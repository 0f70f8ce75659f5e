import { isGroup, type Message } from "../../../client/src/internal";
import { nameOf } from "../state/people";
import { streams } from "../state/streams";
import { colorOf } from "../text/format";
import { t } from "../text/language";
import { Avatar } from "../ui/Avatar";
import { BotMark } from "../ui/BotMark";

/** The drafts of a conversation whose messages are not among `shown` yet. */
export function Streams({ chat, shown }: { chat: string; shown: Message[] }) {
  const growing = streams(chat).value.filter(({ id }) => !shown.some((message) => message.id === id));
  return (
    <>
      {growing.map(({ id, from, text }) => (
        <article key={from + id} class={`message first ${isGroup(chat) ? "named" : ""}`} aria-busy="true">
          {isGroup(chat) && <span class="message-avatar"><Avatar id={from} size={30} /></span>}
          <div class="message-body">
            <div class="bubble">
              <bdi class={isGroup(chat) ? `sender ellipsis color-${colorOf(from)}` : "visually-hidden"}>{nameOf(from)}<BotMark user={from} /></bdi>
              <div class="bubble-text">
                <span class="text" dir="auto">{text}</span>
                <span class="meta">{t("Writing…")}</span>
              </div>
            </div>
          </div>
        </article>
      ))}
    </>
  );
}
