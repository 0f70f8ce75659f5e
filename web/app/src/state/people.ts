// Profiles, presence and typing of other users.
import { effect } from "@preact/signals";
import { RookeryError, type Presence } from "@rookery/client";
import { typingOf } from "../../../client/src/chats/typing";
import { model, request } from "../history/database";
import { isUserId, type Person } from "../history/model";
import { daysAgo, formatDay, formatTime } from "../text/format";
import { plural, t } from "../text/language";
import { coalesce, keyedSignals } from "./keyed";
import { openChatId } from "./navigation";
import { roughly } from "./reconnects";
import { client, me, online } from "./session";

const namesWaitMs = 1000;
/** No event reports a changed profile. This is the pause between fetching those of users who write. */
const writersPauseMs = 15_000;
/** The others take turns once they are stale, the oldest first: a few when the page is loaded or shown, and then one a minute. */
const staleAfterMs = 15 * 60_000;
const staleAtOnce = 4;
const stalePauseMs = 60_000;

const profiles = keyedSignals<Person>((user) => ({ user }));
/** The known users, by their ids in lower case. */
const spellings = keyedSignals<string | undefined>(() => undefined);
const presences = keyedSignals<Presence | undefined>(() => undefined);
const typists = keyedSignals<string[]>(() => []);

/** The users whose profiles were asked for since the page loaded, and those of them that are still to be fetched. */
const asked = new Set<string>();
const wanted = new Set<string>();
/** When the server last answered about a user, on this page or an earlier one. */
const fetchedAt = new Map<string, number>();
/** Those whom the server shows only once there is a chat with them. */
const refused = new Set<string>();

// One request at a time leaves most of the device's rate limit to the user.
const fetchWanted = coalesce(async () => {
  for (const user of wanted) {
    try {
      await refreshProfile(user);
      wanted.delete(user);
    } catch {
      if (online.peek()) setTimeout(() => void fetchWanted(), 2000);
      return;
    }
  }
});

/** The users who have written since their profiles were fetched. */
const writers = new Set<string>();

function fetchAgain(users: Iterable<string>): void {
  for (const user of users) wanted.add(user);
  void fetchWanted();
}

const refreshWriters = coalesce(async () => {
  if (document.hidden || writers.size === 0) return;
  fetchAgain(writers);
  writers.clear();
  await new Promise((resolve) => setTimeout(resolve, writersPauseMs));
});

const loadedAt = Date.now();
/** How many stale profiles may be fetched until the next turn. */
let staleAllowance = staleAtOnce;

const fetchStale = coalesce(() => {
  if (document.hidden || staleAllowance === 0) return Promise.resolve();
  const now = Date.now();
  // A time in the future comes from a clock that was wrong.
  const age = (user: string) => Math.abs(now - (fetchedAt.get(user) ?? 0));
  const isStale = (user: string) => !wanted.has(user) && age(user) > Math.min(staleAfterMs, now - loadedAt);
  const oldest = [...asked].filter(isStale).sort((a, b) => age(b) - age(a)).slice(0, staleAllowance);
  staleAllowance -= oldest.length;
  fetchAgain(oldest);
  return Promise.resolve();
});

function refreshStale(allowance: number): void {
  void refreshWriters();
  staleAllowance = allowance;
  void fetchStale();
}

/** The profile as last seen. The first call for a user fetches it if it is unknown. */
export function profileOf(user: string): Person {
  if (!asked.has(user) && isUserId(user)) {
    asked.add(user);
    if (fetchedAt.has(user)) void fetchStale();
    else fetchAgain([user]);
  }
  return profiles(user).value;
}

export function nameOf(user: string): string {
  return profileOf(user).name?.trim() || user;
}

/** The display name, if it is known without a request. */
export function knownName(user: string): string {
  return profiles(user).value.name ?? "";
}

/** The user whom a mention names. It may be typed in any case. */
export function mentionedUser(typed: string): string {
  return knownName(typed) ? typed : (spellings(typed.toLowerCase()).value ?? typed);
}

export function mentionName(typed: string): string {
  const user = mentionedUser(typed);
  if (!knownName(user)) profileOf(typed.toLowerCase()); // most ids are in lower case
  return nameOf(user);
}

/** Waits a moment for unknown names. This is for a text that does not change once it is shown or spoken. */
export async function loadNames(users: string[] = []): Promise<void> {
  const unknown = users.filter((user) => mentionName(user) === user && wanted.has(user));
  if (unknown.length > 0) await Promise.race([fetchWanted(), new Promise((resolve) => setTimeout(resolve, namesWaitMs))]);
}

function showProfile(person: Person): void {
  fetchedAt.set(person.user, person.fetchedAt ?? 0);
  profiles(person.user).value = person;
  if (!person.missing) spellings(person.user.toLowerCase()).value = person.user;
}

export async function refreshProfile(user: string): Promise<Person> {
  let person: Person;
  try {
    const { name, picture, about, bot } = await client().account.profile(user);
    person = { user, name, picture, about, bot };
  } catch (error) {
    if (error instanceof RookeryError && error.code === "permission_denied") {
      refused.add(user);
      fetchedAt.set(user, Date.now());
      return profiles(user).peek();
    }
    if (!(error instanceof RookeryError && ["not_found", "invalid_argument"].includes(error.code))) throw error;
    person = { user, name: profiles(user).peek().name, missing: true };
  }
  person.fetchedAt = Date.now();
  showProfile(person);
  await request("people", (store) => store.put(person), "readwrite");
  return person;
}

/** "online", "last seen ...", or nothing if that is unknown. Only the open conversation's user is watched. */
export function presenceText(user: string): string {
  const presence = presences(user).value;
  if (!online.value || !presence) return "";
  if (presence.online) return t("online");
  if (!presence.lastSeen) return "";
  const [days, time] = [daysAgo(presence.lastSeen), formatTime(presence.lastSeen)];
  if (days === 0) return t("last seen today at {time}", { time });
  return days === 1 ? t("last seen yesterday at {time}", { time }) : t("last seen {day} at {time}", { day: formatDay(presence.lastSeen), time });
}

/** Who is typing in a conversation, or nothing. */
export function typingText(chat: string): string {
  const [first, ...others] = typists(chat).value;
  if (!first) return "";
  if (first === chat) return t("typing…");
  return others.length > 0 ? plural(others.length + 1, "{count} person is typing…", "{count} people are typing…") : t("{name} is typing…", { name: nameOf(first) });
}

export async function startPeople(): Promise<void> {
  for (const person of await request<Person[]>("people", (store) => store.getAll())) showProfile(person);
  client().on("presence", (presence) => (presences(presence.user).value = presence));
  const typing = typingOf(model());
  typing.changed.add((chat) => (typists(chat).value = typing.typists(chat)));
  client().on("message", ({ message: { conversation, from } }) => {
    if (asked.has(from.user)) writers.add(from.user);
    // The members of a large group must not all ask at each message.
    if (isUserId(conversation) || conversation === openChatId.peek()) void refreshWriters();
    if (!refused.delete(from.user) && !profiles(from.user).peek().missing) return;
    // The name may have been registered since.
    wanted.add(from.user);
    void fetchWanted();
  });
  document.addEventListener("visibilitychange", () => refreshStale(staleAtOnce));
  setInterval(() => online.peek() && refreshStale(1), roughly(stalePauseMs));
  effect(() => {
    if (online.value) void fetchWanted();
  });
  effect(() => {
    const chat = openChatId.value ?? "";
    const users = isUserId(chat) && chat !== me() ? [chat] : [];
    client().watch(users);
    void refreshWriters();
    for (const user of users) {
      presences(user).value = client().presence(user);
      wanted.add(user);
    }
    void fetchWanted();
  });
}
