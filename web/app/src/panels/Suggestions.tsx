import { useEffect, useState } from "preact/hooks";
import { client } from "../state/session";
import { describeError } from "../text/errors";
import { t } from "../text/language";
import { LongList, Person } from "./parts";

const typingPauseMs = 200;

/** The users of the server's directory whose names begin like the query. */
export function Suggestions({ query, except, found }: { query: string; except: string[]; found: (user: string) => void }) {
  const [result, setResult] = useState<{ query: string; users: string[]; problem?: string }>();
  useEffect(() => {
    const typing = new AbortController();
    const { signal } = typing;
    const search = () => client().contacts.search(query.replace(/^@(?=.)/, ""), { signal }).then(
      (users) => setResult({ query, users: users.map(({ user }) => user) }),
      (error: unknown) => signal.aborted || setResult({ query, users: [], problem: describeError(error) }),
    );
    const timer = setTimeout(() => void search(), typingPauseMs);
    return () => (clearTimeout(timer), typing.abort());
  }, [query]);
  // The rows for an earlier query would change under the pointer.
  if (result?.query !== query) return null;
  if (result.problem) return <p class="hint note" role="status">{result.problem}</p>;
  return (
    <LongList
      label={t("Suggestions")} items={result.users.filter((user) => !except.includes(user))}
      row={(user) => <li key={user}><button type="button" class="row" onClick={() => found(user)}><Person user={user} /></button></li>}
    />
  );
}
