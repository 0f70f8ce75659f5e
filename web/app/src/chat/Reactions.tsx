import { choicesIn, countReactions, pollOf, type Message } from "../../../client/src/internal";
import { nameIn } from "../state/people";
import { me } from "../state/session";
import { t } from "../text/language";
import { react } from "./actions";

export function Reactions({ message, writable }: { message: Message; writable: boolean }) {
  const poll = pollOf(message);
  const reactions = countReactions(message).filter(({ emoji }) => !poll || choicesIn(poll, emoji).length === 0);
  if (reactions.length === 0) return null;
  return (
    <div class="reactions" role="group" aria-label={t("Reactions")}>
      {reactions.map(({ emoji, users }) => {
        const names = users.slice(0, 10).map((user) => (user === me() ? t("You") : nameIn(message, user))).join(", ");
        return (
          <button key={emoji} type="button" aria-pressed={users.includes(me())} title={names} disabled={!writable || Boolean(poll)} onClick={() => react(message, emoji)}>
            <bdi class="ellipsis">{emoji}</bdi>
            <span class="visually-hidden">{names}</span>
            {users.length > 1 && <span>{users.length}</span>}
          </button>
        );
      })}
    </div>
  );
}
