// Messages as one line of text, for previews, quotes, notices and notifications.
import type { GroupChange } from "@rookery/client";
import { isGroup, statusAudience, type Message, type Readers } from "../history/model";
import { formatDuration, formatPeriod, isolate } from "./format";

export interface Names {
  me: string;
  nameOf: (user: string) => string;
  channel: boolean;
}

/** Each name costs a request for its profile. */
export const maxReaders = 10;

const roles = { OWNER: "the owner", ADMIN: "an admin", MEMBER: "a member" };

export function describeMessage({ chat, body, from, protection }: Message, names: Names): string {
  switch (body.type) {
    case "text":
      return body.text.slice(0, 300);
    case "image":
      return body.media.caption || "Photo";
    case "video":
      return body.media.caption || "Video";
    case "audio":
      return body.media.caption || (body.media.durationMs ? `Audio (${formatDuration(body.media.durationMs)})` : "Audio");
    case "document":
      return body.media.caption || body.media.name || "Document";
    case "location":
      return body.name || "Location";
    case "contact":
      return body.name || body.user || "Contact";
    case "deleted":
      return from === names.me ? "You deleted this message" : "This message was deleted";
    case "raw":
      return protection === "unreadable" ? "This device cannot decrypt this message" : "This app cannot show this message";
    case "timer":
      if (isGroup(from)) return body.seconds ? `Messages disappear after ${formatPeriod(body.seconds)}` : "Disappearing messages are off";
      return `${subject(from, names)} ${body.seconds ? `set messages to disappear after ${formatPeriod(body.seconds)}` : "turned off disappearing messages"}`;
    case "event":
      return describeChange(body.change, from, names);
    case "readers":
      return chat === statusAudience ? describeAudience(body, names) : describeReaders(body, from, names);
    case "trust":
      if (body.change === "certificateReplaced") return `Someone with access to ${from === names.me ? "your account" : `the account of ${subject(from, names)}`} replaced a device's certificate`;
      if (body.change === "unapprovedDevice") return `${subject(from, names)} has a new device, which cannot read your messages until it is approved`;
      return from === names.me ? "Your account key has been reset" : `Your safety number with ${subject(from, names)} has changed`;
  }
}

export function describeWarning(protection: "downgraded" | "unverified"): string {
  return protection === "downgraded" ? "Not encrypted" : "From a device that is not approved";
}

function subject(user: string, names: Names): string {
  return user === names.me ? "You" : isolate(names.nameOf(user));
}

export function listUsers(users: string[], names: Omit<Names, "channel">, most = 4): string {
  const shown = users.slice(0, most).map((user) => (user === names.me ? "you" : isolate(names.nameOf(user))));
  if (users.length > shown.length) shown.push(`${users.length - shown.length} more`);
  return new Intl.ListFormat("en").format(shown);
}

/** A warning shows the user id too, because anyone can choose any name. */
function identify(users: string[], names: Names): string {
  return users.map((user) => (names.nameOf(user) === user ? user : `${isolate(names.nameOf(user))} (${user})`)).join(", ");
}

function describeReaders({ source, users }: Readers, by: string, names: Names): string {
  if (source === "unannounced") return `${identify(users, names)} was added by the server or by a link, and can read new messages`;
  const readers = listUsers(users, names, maxReaders);
  return source === "listed" ? `Messages here are encrypted for ${readers}` : `${subject(by, names)} confirmed that ${readers} may read new messages`;
}

function describeAudience({ source, users }: Readers, names: Names): string {
  if (source === "unannounced") return `${identify(users, names)} can read your status posts, but was not added by one of your approved devices`;
  return `Your status posts are ${source === "listed" ? "" : "also "}encrypted for ${listUsers(users, names, maxReaders)}`;
}

function describeChange(change: GroupChange, by: string, names: Names): string {
  const noun = names.channel ? "channel" : "group";
  const actor = by ? subject(by, names) : "The server";
  switch (change.type) {
    case "created":
      return `${actor} created the ${noun}${change.settings.name ? ` “${isolate(change.settings.name)}”` : ""}`;
    case "added": {
      const users = change.members.map((member) => member.user);
      return users.length === 1 && users[0] === by ? `${actor} joined` : `${actor} added ${listUsers(users, names)}`;
    }
    case "removed":
      return change.users.length === 1 && change.users[0] === by ? `${actor} left` : `${actor} removed ${listUsers(change.users, names)}`;
    case "roleChanged":
      return change.members.map(({ user, role }) => `${subject(user, names)} ${user === names.me ? "are" : "is"} now ${roles[role]}`).join(". ");
    case "deleted":
      return `${actor} deleted the ${noun}`;
    case "updated":
    case "unknown":
      return `${actor} changed the ${noun}'s settings`;
  }
}
