import { useEffect, useRef, useState } from "preact/hooks";
import type { Chat } from "../../../client/src/internal";
import { openChatId } from "../state/navigation";
import { ChatRow } from "./ChatRow";

const firstRows = 30;

/**
 * Draws the first rows, and more as the user scrolls, because each row also fetches a profile. The last row and the
 * open chat's are always drawn, since keys move the focus there.
 */
export function ChatRows({ chats, label, onOpen }: { chats: Chat[]; label?: string; onOpen?: () => void }) {
  const [count, setCount] = useState(firstRows);
  // A subscription lets most chats open without rendering the list.
  const drawUpTo = (open?: string) => setCount((count) => Math.max(count, chats.findIndex(({ id }) => id === open) + 1));
  useEffect(() => openChatId.subscribe(drawUpTo), [chats]);

  const rows = chats.map((chat) => <ChatRow key={chat.id} chat={chat} onOpen={onOpen} />);
  const missing = chats.length - count - 1;
  if (missing > 0) rows.splice(count, missing, <Gap key={count} rows={missing} onNear={() => setCount(2 * count)} />);
  return <ul class="rows" aria-label={label}>{rows}</ul>;
}

/** Takes the place of the rows that are not drawn. */
function Gap({ rows, onNear }: { rows: number; onNear: () => void }) {
  const element = useRef<HTMLLIElement>(null);
  useEffect(() => {
    const gap = element.current;
    if (!gap) return;
    const options = { root: gap.closest(".panel-body"), rootMargin: "50%" };
    const observer = new IntersectionObserver((entries) => entries.some((entry) => entry.isIntersecting) && onNear(), options);
    observer.observe(gap);
    return () => observer.disconnect();
  }, []);
  return <li ref={element} aria-hidden style={{ height: `calc(${rows} * var(--chat-row-height))` }} />;
}
