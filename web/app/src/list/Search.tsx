import { useEffect, useState } from "preact/hooks";
import { onChange } from "../history/database";
import { isUserId, type Message } from "../history/model";
import { searchMessages } from "../history/queries";
import { searchText } from "../history/rules";
import { chatList, chatSearchText, chatTitle } from "../state/chats";
import { closePanel, openChat } from "../state/navigation";
import { nameOf } from "../state/people";
import { me } from "../state/session";
import { formatWhen } from "../text/format";
import { excerpt, matches, searchWords } from "../text/search";
import { moveFocus } from "../ui/Menu";
import { Empty, Panel } from "../ui/Panel";
import { SearchBox } from "../ui/SearchBox";
import { attempt } from "../ui/toast";
import { ChatRow } from "./ChatRow";

const maxResults = 100;

/** The matching messages, or undefined during the first search. */
function useSearch(query: string, chat?: string): Message[] | undefined {
  const [found, setFound] = useState<Message[]>();
  useEffect(() => {
    const stop = new AbortController();
    const search = async () => {
      const messages = await searchMessages(searchWords(query), chat, maxResults, stop.signal);
      timer = undefined;
      if (!stop.signal.aborted) setFound(messages);
    };
    let timer: ReturnType<typeof setTimeout> | undefined = setTimeout(() => attempt(search()), 150);
    // A message that is deleted or disappears must leave the results too.
    const unlisten = onChange(() => (timer ??= setTimeout(() => attempt(search()), 2000)));
    return () => {
      stop.abort();
      unlisten();
      clearTimeout(timer);
    };
  }, [query, chat]);
  return found;
}

export function SearchResults({ query, onOpenChat }: { query: string; onOpenChat: () => void }) {
  const words = searchWords(query);
  const chats = chatList.value.filter(({ id }) => matches(chatSearchText(id), words));
  const messages = useSearch(query);
  const user = query.trim();
  const writeToUser = () => {
    openChat(user);
    onOpenChat();
  };
  return (
    <>
      {chats.length > 0 && <h2 class="section-title">Chats</h2>}
      <ul class="rows">
        {chats.map((chat) => (
          <ChatRow key={chat.id} chat={chat} onOpen={onOpenChat} />
        ))}
      </ul>
      {messages && messages.length > 0 && <h2 class="section-title">Messages</h2>}
      <Hits messages={messages ?? []} query={query} />
      {chats.length === 0 && messages?.length === 0 && (
        <Empty icon="search" title="Nothing found">
          <p>No chat or message on this device matches.</p>
          {isUserId(user) && (
            <button type="button" class="button" onClick={writeToUser}>
              Write to {user}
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
    <Panel title="Search this chat">
      <SearchBox label="Search messages" query={query} onQuery={setQuery} autofocus />
      <div onKeyDown={(event) => moveFocus(event, ".row")}>{query.trim() && <ChatHits chat={chat} query={query} />}</div>
    </Panel>
  );
}

function ChatHits({ chat, query }: { chat: string; query: string }) {
  const messages = useSearch(query, chat);
  return messages?.length === 0 ? <Empty icon="search" title="Nothing found" /> : <Hits messages={messages ?? []} query={query} inChat />;
}

function Hits({ messages, query, inChat }: { messages: Message[]; query: string; inChat?: boolean }) {
  const [word = ""] = searchWords(query);
  const open = (message: Message) => {
    // In a narrow window the results cover the conversation.
    if (inChat && !document.querySelector<HTMLElement>(".conversation")?.offsetParent) closePanel("details");
    openChat(message.chat, message.id);
  };
  return (
    <ul class="rows" aria-label="Matching messages">
      {messages.map((message) => {
        const [before, match, after] = excerpt(searchText(message.body), word);
        const sender = message.from === me() ? "You" : nameOf(message.from);
        return (
          <li key={`${message.chat} ${message.id}`}>
            <button type="button" class="row" onClick={() => open(message)}>
              <span class="row-text">
                <span class="row-line">
                  <bdi class="row-title ellipsis">{inChat ? sender : chatTitle(message.chat)}</bdi>
                  <span class="row-time">{formatWhen(message.time)}</span>
                </span>
                <span class="preview ellipsis muted">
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
      {messages.length === maxResults && <li class="hint padded">These are the newest {maxResults} matches. Add a word to narrow the search.</li>}
    </ul>
  );
}
