import type { RefObject } from "preact";
import { useEffect, useState } from "preact/hooks";
import type { Message } from "../../../client/src/internal";
import { unreadMentions } from "../history/queries";
import { chatOf } from "../state/chats";
import { wantedMessage } from "../state/navigation";
import { me } from "../state/session";
import { t } from "../text/language";
import { attempt } from "../ui/toast";

interface Props {
  chat: string;
  /** The element that holds the `shown` messages. */
  box: RefObject<HTMLElement | null>;
  shown: Message[] | undefined;
}

/**
 * A button that jumps to the messages that mention the user, oldest first. Scrolling to the end of a chat marks the
 * entire chat as read, so the button does not rely on the read mark: it counts each mention until that message has been
 * on screen.
 */
export function MentionButton({ chat, box, shown }: Props) {
  const [ids, setIds] = useState<string[]>([]);
  const drop = (id: string | undefined) => setIds((known) => known.filter((other) => other !== id));
  const summary = chatOf(chat);

  useEffect(() => {
    if (!summary?.unread.includes(summary.mentioned ?? -1)) return;
    attempt(unreadMentions(summary, me()).then((found) => setIds((known) => [...new Set([...known, ...found])])));
  }, [summary?.mentioned]);

  useEffect(() => {
    const observer = new IntersectionObserver((entries) => {
      for (const { isIntersecting, target } of entries) if (isIntersecting) drop((target as HTMLElement).dataset["id"]);
    }, { root: box.current, rootMargin: "-24px 0px" });
    for (const element of box.current?.querySelectorAll<HTMLElement>("article") ?? []) {
      if (ids.includes(element.dataset["id"] ?? "")) observer.observe(element);
    }
    return () => observer.disconnect();
  }, [ids, shown]);

  const [next] = ids;
  if (!next) return null;
  const jump = () => {
    wantedMessage.value = next;
    drop(next);
  };
  return (
    <button type="button" class="icon-button to-end to-mention" aria-label={t("Go to where you are mentioned")} title={t("Go to where you are mentioned")} onClick={jump}>
      @{ids.length > 1 && <span class="badge">{ids.length}</span>}
    </button>
  );
}
