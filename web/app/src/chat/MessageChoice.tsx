import type { Message } from "../../../client/src/internal";
import { summaryOf } from "../state/chats";
import { nameIn } from "../state/people";
import { selection, toggleSelected } from "./selection";

/** The checkbox that selects a message, or all photos of an album. */
export function MessageChoice({ messages }: { messages: Message[] }) {
  const ids = messages.map(({ id }) => id);
  const count = ids.filter((id) => selection.value?.includes(id)).length;
  const [first] = messages;
  if (!first) return null;
  return (
    <label class="message-choice">
      <input
        type="checkbox" class="message-check" aria-label={`${nameIn(first)}: ${summaryOf(first, ids.length)}`}
        checked={count === ids.length} indeterminate={count > 0 && count < ids.length} onChange={() => toggleSelected(ids)}
      />
    </label>
  );
}
