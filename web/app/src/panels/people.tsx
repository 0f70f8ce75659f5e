// Finding and choosing users.
import type { ComponentChildren } from "preact";
import { useRef, useState, type Dispatch, type StateUpdater } from "preact/hooks";
import { isGroup } from "../../../client/src/internal";
import { site } from "../site";
import { chatList, markAccepted } from "../state/chats";
import { openChat } from "../state/navigation";
import { nameOf } from "../state/people";
import { isRequest } from "../state/requests";
import { client, may, mayFindPeople, me } from "../state/session";
import { describeError } from "../text/errors";
import { t } from "../text/language";
import { matches as hasWords, searchWords } from "../text/search";
import { Icon } from "../ui/Icon";
import { SearchBox } from "../ui/SearchBox";
import { attempt } from "../ui/toast";
import { Suggestions } from "./Suggestions";
import { contacts } from "./lists";
import { ActionRow, LongList, Person } from "./parts";
import { candidateIds, meantUser, splitNames } from "./userIds";

/** The contacts, and then the other users with whom there is a chat. */
export function knownUsers(): string[] {
  return [...new Set([...contacts.value, ...chatList.value.map((chat) => chat.id)])].filter((id) => !isGroup(id) && id !== me());
}

export function matches(user: string, query: string): boolean {
  return query.trim() === "" || hasWords(`${user} ${nameOf(user)}`, searchWords(query));
}

/** Someone whom the user seeks out is no stranger. A request that is waiting still needs its answer. */
export function startChat(user: string): void {
  if (!isRequest(user)) attempt(markAccepted([user]));
  openChat(user);
}

interface LookedUp {
  typed: string;
  user?: string;
  problem?: string;
}

/** Finds the user for each typed name, or says why there is none, with one request. */
async function lookUpNames(names: string[]): Promise<LookedUp[]> {
  const wanted = [...new Set(names.flatMap(candidateIds))];
  const all = wanted.length > 0 ? await client().contacts.lookup(wanted, { anyCase: true }) : [];
  return names.map((typed) => {
    const ids = candidateIds(typed);
    const registered = all.filter((user) => ids.includes(user.toLowerCase()));
    const user = meantUser(ids, registered);
    if (user !== undefined) return { typed, user };
    if (registered.length > 0) return { typed, problem: t("Several users have this name, with different capitals: {users}", { users: registered.join(", ") }) };
    return { typed, problem: t("No one here has the username “{typed}”. Check the spelling.", { typed }) };
  });
}

/** Opens the chat with the user that a typed name refers to. It rejects if there is no such user. */
export async function writeTo(typed: string): Promise<void> {
  const [{ user, problem } = {}] = may("look-up") ? await lookUpNames([typed]) : [{ user: typed, problem: "" }];
  if (!user) throw new Error(problem);
  startChat(user);
}

interface FinderProps {
  query: string;
  change: Dispatch<StateUpdater<string>>;
  found: (user: string, ...more: string[]) => void;
  /** Accepts a list of names. Names that are not found are put back into the field. */
  several?: boolean;
  /** The known users that match. */
  children: ComponentChildren;
}

/** A search field. It looks up an id only on request, because lookups have a daily limit. */
export function Finder({ query, change, found, several, children }: FinderProps) {
  const [problem, setProblem] = useState("");
  const typed = query.trim();
  const lookUp = async () => {
    // The user may type the next name before the server answers.
    if (several) change("");
    const answers = await lookUpNames(several ? splitNames(typed) : [typed]).catch((error: unknown): LookedUp[] => [{ typed, problem: describeError(error) }]);
    const results = answers.map((answer) => (answer.user === me() ? { typed: answer.typed, problem: t("That is your own username.") } : answer));
    const [first, ...more] = results.flatMap(({ user }) => user ?? []);
    const failed = results.filter(({ user }) => !user);
    if (first) found(first, ...more);
    if (several && failed.length > 0) change((next) => [...failed.map((result) => result.typed), next].filter(Boolean).join(", "));
    setProblem(failed.map((result) => result.problem).join(" "));
  };
  const choose = (user: string) => {
    if (several) change("");
    found(user);
  };
  return (
    <>
      <SearchBox
        label={t("Name or username")} query={query} autofocus onQuery={(text) => (setProblem(""), change(text))}
        maxLength={several ? 4000 : undefined} result={several ? "[type=checkbox], button.row" : undefined}
      />
      <div>
        {children}
        {typed && mayFindPeople() && !knownUsers().includes(typed) && (
          <div class="rows"><ActionRow icon="search" label={t("Look up “{typed}”", { typed })} hint={several ? t("Finds users by their whole usernames, with commas between them") : t("Finds a user by the whole username")} run={() => void lookUp()} /></div>
        )}
        {splitNames(typed).length === 1 && site.directory && mayFindPeople() && <Suggestions query={typed} except={[me(), ...knownUsers().filter((user) => matches(user, query))]} found={choose} />}
        {problem && <p class="error-text note" role="alert">{problem}</p>}
      </div>
    </>
  );
}

export function PeoplePicker({ chosen, change, except = [] }: { chosen: string[]; change: Dispatch<StateUpdater<string[]>>; except?: string[] }) {
  const [query, setQuery] = useState("");
  const set = (user: string, on: boolean) => change([...chosen.filter((other) => other !== user), ...(on ? [user] : [])]);
  const picker = useRef<HTMLDivElement>(null);
  const tick = (user: string, on: boolean) => {
    set(user, on);
    // A user who found this person by searching will probably search for the next, so focus the search field again.
    if (query) picker.current?.querySelector<HTMLElement>("[type=search]")?.focus();
    setQuery("");
  };
  const matching = [...new Set([...knownUsers(), ...chosen])].filter((user) => matches(user, query));
  // Enter selects the first row, so an exact username is listed before the longer names that contain it.
  const ids = candidateIds(query);
  const users = matching.sort((a, b) => Number(ids.includes(b)) - Number(ids.includes(a)));
  return (
    <div ref={picker} class="people-picker">
      {chosen.length > 0 && (
        <div class="chips" data-chosen>
          {chosen.map((user) => (
            <button key={user} type="button" class="chip" aria-label={t("Remove {name}", { name: nameOf(user) })} onClick={() => set(user, false)}>
              <bdi class="ellipsis">{nameOf(user)}</bdi>
              <Icon name="close" size={14} />
            </button>
          ))}
        </div>
      )}
      <Finder query={query} change={setQuery} several found={(...found) => change((earlier) => [...new Set([...earlier, ...found])])}>
        <LongList
          label={t("People")} items={users}
          row={(user) => (
            <li key={user}>
              <label class="row choice">
                <Person user={user} hint={except.includes(user) ? t("Already a member") : user} />
                <input
                  type="checkbox" disabled={except.includes(user)} checked={chosen.includes(user) || except.includes(user)}
                  onChange={(event) => tick(user, event.currentTarget.checked)}
                />
              </label>
            </li>
          )}
        />
      </Finder>
    </div>
  );
}
