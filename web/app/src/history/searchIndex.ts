// The texts of the stored messages, for as long as a search is open. Each further key then reads only its matches.
import { coalesce, within, type Message } from "../../../client/src/internal";
import { knownName, mentionedUser } from "../state/people";
import { nameMentions } from "../text/mentions";
import { fold } from "../text/search";
import { searchText } from "../text/searchText";
import { onChange, storage } from "./database";
import { findMessages } from "./queries";

const pageSize = 1000;

interface Entry extends Pick<Message, "chat" | "id" | "time" | "mentions"> {
  /** Folded, unless it has mentions, whose names may change. */
  text: string;
}

function entryOf({ chat, id, time, mentions, body }: Message): Entry {
  const text = searchText(body);
  return { chat, id, time, mentions, text: mentions?.length ? text : fold(text) };
}

/** A mention matches by its username, and by its name if that is known without a request. */
function hasWords({ text, mentions }: Entry, words: string[]): boolean {
  const folded = mentions?.length ? fold(`${text} ${nameMentions(text, mentions, (typed) => knownName(mentionedUser(typed)) || typed)}`) : text;
  return words.every((word) => folded.includes(word));
}

export class SearchIndex {
  #entries: Entry[] = [];
  /** The conversations to read before the next search. `undefined` stands for all. */
  #stale: Set<string | undefined>;
  readonly #only: string | undefined;
  #closed = false;

  /** Covers one conversation, or all. */
  constructor(only?: string) {
    this.#only = only;
    this.#stale = new Set([only]);
  }

  /** Keeps the index current. It returns a function that closes the index. */
  follow(): () => void {
    const unlisten = onChange((chats) => {
      for (const chat of chats) if (!this.#only || chat === this.#only) this.#stale.add(chat);
    });
    return () => {
      this.#closed = true;
      unlisten();
    };
  }

  /** The newest messages that have all these folded words. */
  async find(words: string[], limit: number): Promise<Message[]> {
    await this.#update();
    const newest = this.#entries.filter((entry) => hasWords(entry, words)).slice(0, limit);
    const messages = await storage.read((tables) => Promise.all(newest.map(({ chat, id }) => tables.message(chat, id))));
    return messages.flatMap((message) => (message && hasWords(entryOf(message), words) ? message : []));
  }

  readonly #update = coalesce(async () => {
    const chats = this.#stale;
    if (chats.size === 0) return;
    this.#stale = new Set();
    try {
      const all = chats.has(undefined);
      const read = await Promise.all((all ? [undefined] : [...chats]).map((chat) => this.#read(chat)));
      const kept = all ? [] : this.#entries.filter(({ chat }) => !chats.has(chat));
      this.#entries = kept.concat(...read).sort((a, b) => b.time - a.time);
    } catch (error) {
      for (const chat of chats) this.#stale.add(chat);
      throw error;
    }
  });

  async #read(chat: string | undefined): Promise<Entry[]> {
    const entries: Entry[] = [];
    let range = chat ? within(chat) : undefined;
    while (!this.#closed) {
      const messages = await findMessages((store) => store.getAll(range, pageSize));
      entries.push(...messages.map(entryOf));
      const last = messages[pageSize - 1];
      if (!last) break;
      range = IDBKeyRange.bound([last.chat, last.id], [chat ?? "\uffff", "\uffff"], true);
    }
    return entries;
  }
}
