// The profiles of other users. No event reports a change, so the device keeps copies, and renews a few at a time.
import { hasCode } from "../errors.js";
import type { ClientEvent, InboxItem } from "../types.js";
import type { ChatProfile, Live } from "./api.js";
import type { Model } from "./model.js";
import { isUserId } from "./rules/kinds.js";
import { liveByKey } from "./snapshots.js";
import type { Notes } from "./storage/storage.js";
import { noteFirstDevice } from "./sync/owners.js";
import { coalesce, Listeners, perModel, roughly } from "./tasks.js";

/** The pause between fetching the profiles of users who write. */
const writersPauseMs = 15_000;
/** The others take turns once they are stale, the oldest first: a few at the start, and then one a minute. */
const staleAfterMs = 15 * 60_000;
const staleAtOnce = 4;
const stalePauseMs = 60_000;
const retryMs = 2000;
/** A purge begins just before its account is deleted, and may send many notices. */
const afterPurgeMs = 1000;

/** This is also the stored form. */
export interface Person {
  user: string;
  name?: string;
  picture?: string;
  about?: string;
  bot?: boolean;
  /** If the name has had an earlier owner: this owner's first device, and when this device learnt of the change. */
  owner?: { firstDevice: number; seenAt: number };
  /** The server has no such user. */
  missing?: boolean;
  /** It is 0 once the user has written, because the profile may have changed with that. */
  fetchedAt?: number;
  /** It has only what the server's list of conversations says: the name and the picture. */
  partial?: true;
}

interface PeopleStore {
  get(user: string): Person | undefined;
  put(person: Person): unknown;
}

export const peopleOf = perModel((model: Model) => new People(model));

/** A user's or a group's name and picture. It returns the same live value for each call with one id. */
export function followProfiles(model: Model): (id: string) => Live<ChatProfile> {
  const changed = new Listeners<string>();
  peopleOf(model).changed.add(({ user }) => changed.emit(user));
  model.loaded.add((rows) => rows.forEach(({ id, group }) => group && changed.emit(id)));

  function read(id: string): ChatProfile {
    const group = model.chats.get(id)?.group;
    const { name = "", picture = "" } = group ? { name: group.name, picture: group.icon } : peopleOf(model).ask(id);
    return { name: name.trim() || id, picture };
  }
  return liveByKey(read, changed, model.onError);
}

function inNotes(notes: Notes): PeopleStore {
  return {
    get: (user) => {
      const text = notes.get(`person/${user}`);
      return text ? (JSON.parse(text) as Person) : undefined;
    },
    put: (person) => notes.set(`person/${person.user}`, JSON.stringify(person)),
  };
}

/** No event reports a deleted account. This returns the user whose messages are purged, or who has left a group. */
function possiblyDeleted(event: ClientEvent): string | undefined {
  if (event.type === "message" && event.message.removedBy === "*") return event.message.from.user;
  const leaves = event.type === "group" && event.change.type === "removed" && event.change.users.includes(event.by);
  return leaves ? event.by : undefined;
}

function isHidden(): boolean {
  return typeof document !== "undefined" && document.hidden;
}

class People {
  readonly changed = new Listeners<Person>();
  /** The web app replaces this with its own. */
  store: PeopleStore;
  readonly #model: Model;
  readonly #startedAt = Date.now();

  /** The users whose profiles were asked for since the start, and those of them that are still to be fetched. */
  readonly #asked = new Set<string>();
  readonly #wanted = new Set<string>();
  /** Those of `#asked` who have written since their profiles were fetched. */
  readonly #writers = new Set<string>();
  /** Those whom the server shows only once there is a chat with them, and when it last refused. */
  readonly #refused = new Map<string, number>();
  /** How many stale profiles may be fetched until the next turn. */
  #staleAllowance = staleAtOnce;
  #openChat = "";

  constructor(model: Model) {
    this.#model = model;
    this.store = inNotes(model.notes);
    model.client.on("message", ({ message }) => this.#noteWriter(message.conversation, message.from.user));
    for (const type of ["message", "group"] as const) model.client.on(type, (event) => this.#checkAccount(event));
    model.client.on("state", () => model.online && void this.fetchWanted());
  }

  /** The profile as last seen. The first call for a user fetches it if it is unknown or outdated, or if a partial one will not do. */
  ask(user: string, { whole = false } = {}): Person {
    const known = this.store.get(user);
    if (!this.#asked.has(user) && isUserId(user)) {
      if (this.#asked.size === 0) this.#takeTurns();
      this.#asked.add(user);
      const willDo = known && known.fetchedAt !== 0 && !(whole && known.partial);
      if (willDo) void this.#fetchStale();
      else this.#fetchAgain([user]);
    }
    return known ?? { user };
  }

  isWanted(user: string): boolean {
    return this.#wanted.has(user);
  }

  /** Takes the names from the server's list, which spares a new device a request for each chat. */
  async adopt(items: InboxItem[]): Promise<void> {
    for (const { conversation: user, name, picture } of items) {
      if (isUserId(user) && !this.store.get(user)) await this.#keep({ user, name, picture, partial: true });
    }
  }

  /** Notes the chat on the screen, whose users are kept more current. */
  open(chat: string): void {
    this.#openChat = chat;
    if (isUserId(chat) && chat !== this.#model.me) this.#fetchAgain([chat]);
    this.#fetchWriters();
  }

  /** Fetches what is due. Call it when the page is shown again. */
  readonly refreshStale = (allowance = staleAtOnce): void => {
    void this.#refreshWriters();
    this.#staleAllowance = allowance;
    void this.#fetchStale();
  };

  /** One request at a time leaves most of the device's rate limit to the user. It never rejects. */
  readonly fetchWanted: () => Promise<void> = coalesce(async () => {
    try {
      for (const user of this.#wanted) {
        await this.fetch(user);
        this.#wanted.delete(user);
      }
    } catch {
      if (this.#model.online) this.#model.later("profiles", retryMs, this.fetchWanted);
    }
  });

  async fetch(user: string): Promise<Person> {
    let person: Person;
    try {
      const { name, picture, about, bot, firstDevice } = await this.#model.client.account.profile(user);
      this.#model.attempt(noteFirstDevice(this.#model, user, firstDevice));
      person = { user, name, picture, about, bot };
      const known = this.store.get(user)?.owner;
      if (firstDevice)
        person.owner = known?.firstDevice === firstDevice ? known : { firstDevice, seenAt: this.#model.serverTime() };
    } catch (error) {
      const known = this.store.get(user);
      if (hasCode(error, "permission_denied")) {
        this.#refused.set(user, Date.now());
        if (known?.fetchedAt !== 0) return known ?? { user };
        // A server that forbids look-ups answers `permission_denied` for a deleted account too. The account may
        // therefore be gone, so discard the outdated profile.
        person = { user, owner: known.owner };
        await this.#keep(person);
        return person;
      }
      if (!hasCode(error, "not_found", "invalid_argument")) throw error;
      person = { user, missing: true };
    }
    this.#refused.delete(user);
    await this.#keep(person);
    return person;
  }

  async #keep(person: Person): Promise<void> {
    person.fetchedAt = Date.now();
    const storing = this.store.put(person);
    this.changed.emit(person);
    await storing;
  }

  #fetchAgain(users: Iterable<string>): void {
    for (const user of users) this.#wanted.add(user);
    void this.fetchWanted();
  }

  #noteWriter(chat: string, user: string): void {
    // A screen may ask for this user only later, or after a restart.
    const known = this.store.get(user);
    if (known && known.fetchedAt !== 0) this.#model.attempt(this.#outdate(known));
    if (!this.#asked.has(user)) return;

    this.#writers.add(user);
    // The members of a large group must not all ask at each message.
    if (isUserId(chat) || chat === this.#openChat) void this.#refreshWriters();
    // The name may have been registered since.
    if (this.#refused.delete(user) || known?.missing) this.#fetchAgain([user]);
  }

  #checkAccount(event: ClientEvent): void {
    const user = possiblyDeleted(event);
    const known = user && this.store.get(user);
    if (!known || known.missing) return;
    if (known.fetchedAt !== 0) this.#model.attempt(this.#outdate(known));
    this.#model.later(`profile ${user}`, afterPurgeMs, () => this.#fetchAgain([user]));
  }

  async #outdate(person: Person): Promise<void> {
    await this.store.put({ ...person, fetchedAt: 0 });
  }

  #fetchWriters(): void {
    this.#fetchAgain(this.#writers);
    this.#writers.clear();
  }

  readonly #refreshWriters = coalesce(async () => {
    if (isHidden() || this.#writers.size === 0) return;
    this.#fetchWriters();
    await new Promise<void>((resolve) => this.#model.later("writers", writersPauseMs, resolve));
  });

  #takeTurns(): void {
    this.#model.later("stale profiles", roughly(stalePauseMs), () => {
      if (this.#model.online) this.refreshStale(1);
      this.#takeTurns();
    });
  }

  /** It runs after the current task, by when a screen has asked for all that it shows. */
  readonly #fetchStale = coalesce(() => {
    if (isHidden() || this.#staleAllowance === 0) return Promise.resolve();
    const now = Date.now();
    // A time in the future comes from a clock that was wrong.
    const age = (user: string) => Math.abs(now - (this.#refused.get(user) ?? this.store.get(user)?.fetchedAt ?? 0));
    const isStale = (user: string) => age(user) > Math.min(staleAfterMs, now - this.#startedAt);
    const stale = [...this.#asked].filter((user) => !this.#wanted.has(user) && isStale(user));

    const oldest = stale.sort((a, b) => age(b) - age(a)).slice(0, this.#staleAllowance);
    this.#staleAllowance -= oldest.length;
    this.#fetchAgain(oldest);
    return Promise.resolve();
  });
}
