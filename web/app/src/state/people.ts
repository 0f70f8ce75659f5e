// Profiles, presence and typing of other users.
import { effect } from "@preact/signals";
import type { Presence } from "@rookery/client";
import { isUserId, peopleOf, typingOf, type Message, type Person } from "../../../client/src/internal";
import { model, request } from "../history/database";
import { daysAgo, formatDay, formatTime } from "../text/format";
import { plural, t } from "../text/language";
import { keyedSignals } from "./keyed";
import { openChatId } from "./navigation";
import { client, me, online } from "./session";

const namesWaitMs = 1000;

/** What the database has. */
const stored = new Map<string, Person>();
const profiles = keyedSignals<Person>((user) => ({ user }));
/** The known users, by their ids in lower case. */
const spellings = keyedSignals<string | undefined>(() => undefined);
const presences = keyedSignals<Presence | undefined>(() => undefined);
const typists = keyedSignals<string[]>(() => []);

const people = () => peopleOf(model());

/** The profile as last seen. The first call for a user fetches it if it is unknown. */
export function profileOf(user: string): Person {
  people().ask(user, { whole: true });
  return profiles(user).value;
}

export function nameOf(user: string): string {
  return profileOf(user).name?.trim() || user;
}

/** Whether a row means an earlier owner of this user's name. Only a sender's device tells for sure. */
export function isFormerOwner(user: string, { from, device, time }: Message): boolean {
  const { owner } = profileOf(user);
  if (!owner) return false;
  return user === from && device ? device < owner.firstDevice : time < owner.seenAt;
}

/** The name that a row shows for a user. An earlier owner's display name is gone with the account. */
export function nameIn(message: Message, user = message.from): string {
  return isFormerOwner(user, message) ? user : nameOf(user);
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
  const unknown = users.filter((user) => mentionName(user) === user && people().isWanted(user));
  if (unknown.length > 0) await Promise.race([people().fetchWanted(), new Promise((resolve) => setTimeout(resolve, namesWaitMs))]);
}

function showProfile(person: Person): void {
  stored.set(person.user, person);
  profiles(person.user).value = person;
  if (!person.missing) spellings(person.user.toLowerCase()).value = person.user;
}

export const refreshProfile = (user: string) => people().fetch(user);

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
  people().store = {
    get: (user) => stored.get(user),
    put(person) {
      showProfile(person);
      return request("people", (store) => store.put(person), "readwrite");
    },
  };
  for (const person of await request<Person[]>("people", (store) => store.getAll())) showProfile(person);
  document.addEventListener("visibilitychange", () => people().refreshStale());

  const typing = typingOf(model());
  typing.changed.add((chat) => (typists(chat).value = typing.typists(chat)));
  client().on("presence", (presence) => (presences(presence.user).value = presence));
  effect(() => {
    const chat = openChatId.value ?? "";
    const users = isUserId(chat) && chat !== me() ? [chat] : [];
    client().watch(users);
    for (const user of users) presences(user).value = client().presence(user);
    people().open(chat);
  });
}
