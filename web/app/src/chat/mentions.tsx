import { useEffect, useLayoutEffect, useState } from "preact/hooks";
import { isGroup } from "../../../client/src/internal";
import { isChannel } from "../state/chats";
import { knownName, nameOf } from "../state/people";
import { client, me } from "../state/session";
import { t } from "../text/language";
import { matches, searchWords } from "../text/search";

const mostSuggested = 5;
/** Each name costs a request for its profile. In a larger group, only the names that are known match. */
const mostNamed = 30;

interface Picker {
  users: string[];
  active: string | undefined;
  choose: (user: string) => void;
  /** Reports whether the key was for the picker. */
  takeKey: (event: KeyboardEvent) => boolean;
}

/** The members who match what the user has typed after an "@". */
export function useSuggestions(chat: string, typed: string | undefined, choose: Picker["choose"]): Picker {
  const [members, setMembers] = useState<string[]>([]);
  const [place, setPlace] = useState<number | "closed">(0);
  useLayoutEffect(() => setPlace(0), [typed]);
  const wanted = typed !== undefined && isGroup(chat) && !isChannel(chat);
  useEffect(() => {
    // Without the list, the user can still type the whole username.
    if (wanted) client().groups.members(chat).then((all) => setMembers(all.map(({ user }) => user)), () => undefined);
  }, [chat, wanted]);
  const name = members.length > mostNamed ? knownName : nameOf;
  const found = wanted && place !== "closed" ? members.filter((user) => user !== me() && matches(`${user} ${name(user)}`, searchWords(typed))) : [];
  const users = found.sort((a, b) => Number(b === typed) - Number(a === typed)).slice(0, mostSuggested);
  const active = place === "closed" ? undefined : users.at(place % users.length);
  const takeKey = ({ key, shiftKey, altKey }: KeyboardEvent) => {
    if (!active || shiftKey || altKey) return false;
    // After a whole username, Enter sends the message.
    if (key === "Tab" || (key === "Enter" && active !== typed)) choose(active);
    else if (key === "ArrowDown" || key === "ArrowUp") setPlace(users.indexOf(active) + (key === "ArrowUp" ? -1 : 1));
    else if (key === "Escape") setPlace("closed");
    else return false;
    return true;
  };
  return { users, active, choose, takeKey };
}

export function Suggestions({ users, active, choose }: Picker) {
  return (
    <>
      <span class="visually-hidden" aria-live="polite">{active && t("Press Tab to mention {name}.", { name: nameOf(active) })}</span>
      {active && (
        <div class="suggestions" role="group" aria-label={t("Mention a member")}>
          {users.map((user) => (
            <button key={user} type="button" class="ellipsis" aria-current={user === active} onClick={() => choose(user)}>
              <bdi>{nameOf(user)}</bdi> <bdi class="muted">@{user}</bdi>
            </button>
          ))}
        </div>
      )}
    </>
  );
}
