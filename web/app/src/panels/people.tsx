// Finding and choosing users.
import type { ComponentChildren } from "preact";
import { useState } from "preact/hooks";
import { isGroup } from "../history/model";
import { chatList } from "../state/chats";
import { nameOf } from "../state/people";
import { client, me } from "../state/session";
import { describeError } from "../text/errors";
import { Icon } from "../ui/Icon";
import { SearchBox } from "../ui/SearchBox";
import { contacts } from "./lists";
import { ActionRow, LongList, Person } from "./parts";
import { candidateIds } from "./userIds";

/** The contacts, and then the other users with whom there is a chat. */
export function knownUsers(): string[] {
  return [...new Set([...contacts.value, ...chatList.value.map((chat) => chat.id)])].filter((id) => !isGroup(id) && id !== me());
}

export function matches(user: string, query: string): boolean {
  const wanted = query.trim().toLowerCase();
  return wanted === "" || user.toLowerCase().includes(wanted) || nameOf(user).toLowerCase().includes(wanted);
}

interface FinderProps {
  query: string;
  change: (text: string) => void;
  found: (user: string) => void;
  /** The known users that match. */
  children: ComponentChildren;
}

/** A search field. It asks the server only on request, because lookups have a daily limit. */
export function Finder({ query, change, found, children }: FinderProps) {
  const [problem, setProblem] = useState("");
  const typed = query.trim();
  const lookUp = async () => {
    try {
      const ids = candidateIds(typed);
      const registered = ids.length > 0 ? await client().contacts.lookup(ids) : [];
      const user = ids.find((id) => registered.includes(id));
      if (user === undefined) setProblem(`No one here has the username “${typed}”. Check the spelling and the capitals.`);
      else if (user === me()) setProblem("That is your own username.");
      else found(user);
    } catch (error) {
      setProblem(describeError(error));
    }
  };
  return (
    <>
      <SearchBox label="Name or username" query={query} autofocus onQuery={(text) => (setProblem(""), change(text))} />
      <div>
        {children}
        {typed && !knownUsers().includes(typed) && (
          <div class="rows"><ActionRow icon="search" label={`Look up “${typed}”`} hint="Finds a user by the exact username" run={() => void lookUp()} /></div>
        )}
        {problem && <p class="error-text note" role="alert">{problem}</p>}
      </div>
    </>
  );
}

export function PeoplePicker({ chosen, change, except = [] }: { chosen: string[]; change: (users: string[]) => void; except?: string[] }) {
  const [query, setQuery] = useState("");
  const set = (user: string, on: boolean) => change([...chosen.filter((other) => other !== user), ...(on ? [user] : [])]);
  const users = [...new Set([...knownUsers(), ...chosen])].filter((user) => matches(user, query));
  return (
    <div class="people-picker">
      {chosen.length > 0 && (
        <div class="chips">
          {chosen.map((user) => (
            <button key={user} type="button" class="chip" aria-label={`Remove ${nameOf(user)}`} onClick={() => set(user, false)}>
              <bdi class="ellipsis">{nameOf(user)}</bdi>
              <Icon name="close" size={14} />
            </button>
          ))}
        </div>
      )}
      <Finder query={query} change={setQuery} found={(user) => (set(user, true), setQuery(""))}>
        <LongList
          label="People" items={users}
          row={(user) => (
            <li key={user}>
              <label class="row choice">
                <Person user={user} hint={except.includes(user) ? "Already a member" : user} />
                <input
                  type="checkbox" disabled={except.includes(user)} checked={chosen.includes(user) || except.includes(user)}
                  onChange={(event) => (set(user, event.currentTarget.checked), setQuery(""))}
                />
              </label>
            </li>
          )}
        />
      </Finder>
    </div>
  );
}
