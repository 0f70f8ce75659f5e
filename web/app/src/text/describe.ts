// Messages as one line of text, for previews, quotes, notices and notifications.
import type { GroupChange } from "@rookery/client";
import { adoptedPrefix, isGroup, pollOf, pollSign, statusAudience, textOf, withoutMarks, type Message, type Readers } from "../../../client/src/internal";
import { audioName } from "./files";
import { formatDuration, formatList, formatPeriod } from "./format";
import { isolate, plural, t } from "./language";
import { nameMentions } from "./mentions";

export interface Names {
  me: string;
  nameOf: (user: string) => string;
  channel: boolean;
}

/** Each name costs a request for its profile. */
export const maxReaders = 10;

// The caller's app sends these as text, always in English.
const missedCalls = new Map([["📞 Missed voice call", t("📞 Missed voice call")], ["📞 Missed video call", t("📞 Missed video call")]]);

/** The text of a message, translated if an app wrote it. */
export function shownText(text: string): string {
  return missedCalls.get(text) ?? text;
}

export function describeMessage({ chat, id, body, from, protection, removed, editOrder, mentions }: Message, names: Names, mentionName: (typed: string) => string): string {
  const poll = pollOf({ body, editOrder });
  if (poll) return pollSign + poll.question;
  const text = nameMentions(withoutMarks(shownText(textOf(body)).slice(0, 300)), mentions, mentionName);
  switch (body.type) {
    case "text":
      return text || (body.custom ? t("This app cannot show this message") : "");
    case "image":
      return text || t("Photo");
    case "video":
      return text || t("Video");
    case "audio":
      return text || audioName(body.media) || (body.media.durationMs ? t("Audio ({duration})", { duration: formatDuration(body.media.durationMs) }) : t("Audio"));
    case "document":
      return text || body.media.name || t("Document");
    case "location":
      return body.name || t("Location");
    case "contact":
      return body.name || body.user || t("Contact");
    case "deleted":
      if (removed) return t("This message was removed by an admin");
      return from === names.me ? t("You deleted this message") : t("This message was deleted");
    case "raw":
      return protection === "unreadable" ? t("This device cannot read this message") : t("This app cannot show this message");
    case "timer":
      if (isGroup(from) || id.startsWith(adoptedPrefix)) return body.seconds ? t("Messages disappear after {period}", { period: formatPeriod(body.seconds) }) : t("Disappearing messages are off");
      if (!body.seconds) return from === names.me ? t("You turned off disappearing messages") : t("{name} turned off disappearing messages", { name: names.nameOf(from) });
      if (from === names.me) return t("You set messages to disappear after {period}", { period: formatPeriod(body.seconds) });
      return t("{name} set messages to disappear after {period}", { name: names.nameOf(from), period: formatPeriod(body.seconds) });
    case "event":
      return describeChange(body.change, from, names);
    case "readers":
      return chat === statusAudience ? describeAudience(body, names) : describeReaders(body, from, names);
    case "trust":
      if (body.change === "nextOwner") return t("The earlier account was deleted. The username {user} now belongs to another person", { user: from });
      if (body.change === "certificateReplaced") {
        return from === names.me ? t("Someone with access to your account replaced a device's certificate") : t("Someone with access to the account of {name} replaced a device's certificate", { name: names.nameOf(from) });
      }
      // No event tells a contact of an approval or an unlinking, so this is in the past tense.
      if (body.change === "unapprovedDevice") return t("A new device logged in as {name}. At that time it was not approved, and could not read your messages", { name: names.nameOf(from) });
      return from === names.me ? t("Your encryption has been reset") : t("Your safety number with {name} has changed", { name: names.nameOf(from) });
  }
}

/** An album without its caption. */
export function countAlbum({ body, from, removed }: Message, count: number, me: string): string {
  if (body.type !== "deleted") return plural(count, "{count} photo", "{count} photos");
  if (removed) return plural(count, "{count} message was removed by an admin", "{count} messages were removed by an admin");
  return from === me ? plural(count, "You deleted {count} message", "You deleted {count} messages") : plural(count, "{count} message was deleted", "{count} messages were deleted");
}

export function describeWarning(protection: "downgraded" | "unverified"): string {
  return protection === "downgraded" ? t("Not encrypted") : t("From a device that is not approved");
}

export function listUsers(users: string[], names: Omit<Names, "channel">, most = 4): string {
  const shown = users.slice(0, most).map((user) => (user === names.me ? t("in a list of names|you") : names.nameOf(user)));
  if (users.length > shown.length) shown.push(plural(users.length - shown.length, "{count} more", "{count} more"));
  return formatList(shown);
}

/** A warning shows the user id too, because anyone can choose any name. */
function identify(users: string[], names: Names): string {
  return users.map((user) => (names.nameOf(user) === user ? user : `${isolate(names.nameOf(user))} (${user})`)).join(", ");
}

function describeReaders({ source, users, left }: Readers, by: string, names: Names): string {
  if (source === "unannounced" && left) return t("{names} was added by the server or by a link, and could read messages while a member", { names: identify(users, names) });
  if (source === "unannounced") return t("{names} was added by the server or by a link, and can read new messages", { names: identify(users, names) });
  const readers = listUsers(users, names, maxReaders);
  if (source === "listed") return t("Messages here are encrypted for {readers}", { readers });
  return by === names.me ? t("You gave {readers} access to new messages", { readers }) : t("{name} gave {readers} access to new messages", { name: names.nameOf(by), readers });
}

function describeAudience({ source, users }: Readers, names: Names): string {
  if (source === "unannounced") return t("{names} can read your status posts, but was not added by one of your approved devices", { names: identify(users, names) });
  const readers = listUsers(users, names, maxReaders);
  return source === "listed" ? t("Your status posts are encrypted for {readers}", { readers }) : t("Your status posts are also encrypted for {readers}", { readers });
}

function describeRole(user: string, role: string, names: Names): string {
  const [own, name] = [user === names.me, names.nameOf(user)];
  if (role === "OWNER") return own ? t("You are now the owner") : t("{name} is now the owner", { name });
  if (role === "ADMIN") return own ? t("You are now an admin") : t("{name} is now an admin", { name });
  return own ? t("You are now a member") : t("{name} is now a member", { name });
}

// "You" has sentences of its own, because other languages change the verb for it.
function describeChange(change: GroupChange, by: string, names: Names): string {
  const [own, name] = [by === names.me, by ? names.nameOf(by) : t("The server")];
  switch (change.type) {
    case "created": {
      const title = change.settings.name;
      if (title && names.channel) return own ? t("You created the channel “{title}”", { title }) : t("{name} created the channel “{title}”", { name, title });
      if (title) return own ? t("You created the group “{title}”", { title }) : t("{name} created the group “{title}”", { name, title });
      if (names.channel) return own ? t("You created the channel") : t("{name} created the channel", { name });
      return own ? t("You created the group") : t("{name} created the group", { name });
    }
    case "added": {
      const users = change.members.map((member) => member.user);
      if (users.length === 1 && users[0] === by) return own ? t("You joined") : t("{name} joined", { name });
      return own ? t("You added {names}", { names: listUsers(users, names) }) : t("{name} added {names}", { name, names: listUsers(users, names) });
    }
    case "removed":
      if (change.users.length === 1 && change.users[0] === by) return own ? t("You left") : t("{name} left", { name });
      return own ? t("You removed {names}", { names: listUsers(change.users, names) }) : t("{name} removed {names}", { name, names: listUsers(change.users, names) });
    case "roleChanged":
      return change.members.map(({ user, role }) => describeRole(user, role, names)).join(". ");
    case "deleted":
      if (change.closed) return t("{name} closed the group", { name });
      if (names.channel) return own ? t("You deleted the channel") : t("{name} deleted the channel", { name });
      return own ? t("You deleted the group") : t("{name} deleted the group", { name });
    case "updated":
    case "unknown": {
      const changed = describeUpdate(own, name, names.channel);
      return change.type === "updated" && change.settings.pastVisible ? `${changed}. ${t("New members may read earlier messages, except encrypted ones")}` : changed;
    }
  }
}

function describeUpdate(own: boolean, name: string, channel?: boolean): string {
  if (channel) return own ? t("You changed the channel's settings") : t("{name} changed the channel's settings", { name });
  return own ? t("You changed the group's settings") : t("{name} changed the group's settings", { name });
}
