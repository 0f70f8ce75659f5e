import { RookeryError, type Message as Accepted } from "@rookery/client";
import { useEffect, useMemo, useState } from "preact/hooks";
import { isSuspect, type Message } from "../../../client/src/internal";
import { onChange } from "../history/database";
import { SearchIndex } from "../history/searchIndex";
import { writeTo } from "../panels/people";
import { candidateIds } from "../panels/userIds";
import { queryTerms, searchText } from "../text/searchText";
import { chatList, chatSearchText, chatTitle } from "../state/chats";
import { closePanel, openChat, searchHit } from "../state/navigation";
import { noteHistoryOff, patiently, unknownHits } from "../state/past";
import { mentionName, nameIn } from "../state/people";
import { client, me, online, serverHistory } from "../state/session";
import { describeWarning } from "../text/describe";
import { formatWhen } from "../text/format";
import { t } from "../text/language";
import { nameMentions } from "../text/mentions";
import { excerpt, matches, searchWords } from "../text/search";
import { Icon } from "../ui/Icon";
import { moveFocus } from "../ui/Menu";
import { Empty, Panel } from "../ui/Panel";
import { SearchBox } from "../ui/SearchBox";
import { attempt } from "../ui/toast";
import { ChatRows } from "./ChatRows";

const maxResults = 100;
const searching = t("Searching the server…");

interface ServerSearch {
  hits: Accepted[];
  /** Says why results may be missing. */
  note?: string;
}

/** The server refuses to search an encrypted chat. No message is missing then, because it could not give this device any. */
function isEncryptedChat(error: unknown): boolean {
  return error instanceof RookeryError && error.code === "invalid_argument" && error.message.includes("is encrypted");
}

function useServerSearch(query: string, conversation?: string): ServerSearch {
  const [state, setState] = useState<ServerSearch>({ hits: [] });
  const [round, setRound] = useState(0);
  useEffect(() => {
    if (!serverHistory.value) return setState({ hits: [] });
    const stop = new AbortController();
    let hits: Accepted[] = [];
    const show = (note?: string) => !stop.signal.aborted && setState({ hits, note });
    const search = async (before?: string): Promise<unknown> => {
      const page = await patiently(() => client().history.search(query, { conversation, before, limit: maxResults, signal: stop.signal }));
      if (page.messages.length > 0) hits = [...hits, ...page.messages];
      if (!page.before || hits.length >= maxResults) return show();
      show(searching);
      return search(page.before);
    };
    show(searching);
    const timer = setTimeout(() => void search().catch((error: unknown) => show(noteHistoryOff(error) || isEncryptedChat(error) ? undefined : t("The server was not searched, so earlier messages may be missing."))), 300);
    // The results are not stored, so only another search applies an edit or a deletion to them.
    const unlisten = client().on("message", ({ message: { content, replyTo } }) => {
      if ((content.type === "edit" || content.type === "delete") && hits.some(({ id }) => id === replyTo)) setRound(round + 1);
    });
    return () => {
      stop.abort();
      unlisten();
      clearTimeout(timer);
    };
  }, [query, conversation, online.value, round]);
  return state;
}

interface Results {
  /** Undefined during the first search. */
  messages?: Message[];
  note?: string;
  /** Set if the messages still belong to an earlier query, or if the first match may still arrive. */
  pending: boolean;
}

/** Returns the matching messages from this device and from the server. */
function useSearch(query: string, chat?: string): Results {
  const [found, setFound] = useState<{ query: string; messages: Message[]; hits: Accepted[] }>();
  const { hits, note } = useServerSearch(query, chat);
  const index = useMemo(() => new SearchIndex(chat), [chat]);
  useEffect(() => index.follow(), [index]);
  useEffect(() => {
    const stop = new AbortController();
    const words = queryTerms(query);
    const search = async () => {
      const all = [...(await index.find(words, maxResults)), ...(await unknownHits(hits))];
      const messages = all.sort((a, b) => b.time - a.time).slice(0, maxResults);
      timer = undefined;
      if (!stop.signal.aborted) setFound({ query, messages, hits });
    };
    let timer: ReturnType<typeof setTimeout> | undefined = setTimeout(() => attempt(search()), 150);
    // A message that is deleted or disappears must leave the results too.
    const unlisten = onChange(() => (timer ??= setTimeout(() => attempt(search()), 2000)));
    return () => {
      stop.abort();
      unlisten();
      clearTimeout(timer);
    };
  }, [query, chat, hits]);
  const messages = found?.messages.length === 0 && found.hits !== hits ? undefined : found?.messages;
  const awaitsServer = note === searching && messages?.length === 0;
  return { messages, note, pending: !messages || found?.query !== query || awaitsServer };
}

export function SearchResults({ query, onOpenChat }: { query: string; onOpenChat: () => void }) {
  const words = searchWords(query);
  const chats = chatList.value.filter(({ id }) => matches(chatSearchText(id), words));
  const { messages, note, pending } = useSearch(query);
  const user = query.trim();
  return (
    <>
      {chats.length > 0 && <h2 class="section-title">{t("Chats")}</h2>}
      <ChatRows chats={chats} onOpen={onOpenChat} />
      {messages && messages.length > 0 && <h2 class="section-title">{t("Messages")}</h2>}
      <Hits messages={messages} query={query} note={note} pending={pending} />
      {chats.length === 0 && note !== searching && messages?.length === 0 && (
        <Empty icon="search" title={t("Nothing found")}>
          <p>{serverHistory.value ? t("No chat or message matches.") : t("No chat or message on this device matches.")}</p>
          {candidateIds(user).length > 0 && (
            <button type="button" class="button" onClick={() => attempt(writeTo(user).then(onOpenChat))}>
              {t("Write to {name}", { name: user })}
            </button>
          )}
        </Empty>
      )}
    </>
  );
}

export function ChatSearch({ chat }: { chat: string }) {
  const [query, setQuery] = useState("");
  return (
    <Panel title={t("Search this chat")}>
      <SearchBox label={t("Search messages")} query={query} onQuery={setQuery} autofocus />
      <div onKeyDown={(event) => moveFocus(event, ".row")}>{query.trim() && <ChatHits chat={chat} query={query} />}</div>
    </Panel>
  );
}

function ChatHits({ chat, query }: { chat: string; query: string }) {
  const results = useSearch(query, chat);
  return (
    <>
      <Hits {...results} query={query} inChat />
      {results.messages?.length === 0 && !results.note && <Empty icon="search" title={t("Nothing found")} />}
    </>
  );
}

function Hits({ messages = [], note, pending, query, inChat }: Results & { query: string; inChat?: boolean }) {
  const [word = ""] = queryTerms(query);
  const open = (message: Message) => {
    // In a narrow window the results cover the conversation.
    if (inChat && !document.querySelector<HTMLElement>(".conversation")?.offsetParent) closePanel("details");
    searchHit.value = { id: message.id, word };
    openChat(message.chat, message.id);
  };
  return (
    <ul class="rows" aria-label={t("Matching messages")} aria-busy={pending}>
      {messages.map((message) => {
        const [before, match, after] = excerpt(nameMentions(searchText(message.body), message.mentions, mentionName), word);
        const sender = message.from === me() ? t("You") : nameIn(message);
        return (
          <li key={`${message.chat} ${message.id}`}>
            <button type="button" class="row" onClick={() => open(message)}>
              <span class="row-text">
                <span class="row-line">
                  <bdi class="row-title ellipsis">{inChat ? sender : chatTitle(message.chat)}</bdi>
                  <span class="row-time">{formatWhen(message.time)}</span>
                </span>
                <span class="preview ellipsis muted">
                  {isSuspect(message.protection) && <Icon name="alert" size={16} label={describeWarning(message.protection)} />}
                  {!inChat && message.from !== message.chat && <bdi>{sender}: </bdi>}
                  <bdi>
                    {before}
                    <mark>{match}</mark>
                    {after}
                  </bdi>
                </span>
              </span>
            </button>
          </li>
        );
      })}
      {note && <li class="hint padded">{note}</li>}
      {messages.length === maxResults && <li class="hint padded">{t("These are the newest {maxResults} matches. Add a word to narrow the search.", { maxResults })}</li>}
    </ul>
  );
}
