// Who could not read what the user has sent, as the list of chats says it too.
import { nobody, type Chat, type Message } from "../../../client/src/internal";
import { nameOf, profileOf } from "../state/people";
import { me } from "../state/session";
import { listUsers, maxReaders } from "../text/describe";
import { plural, t } from "../text/language";

export function whoCouldNotRead({ unreadableFor = [] }: Message): string {
  return plural(unreadableFor.length, "{names} could not read this message", "{names} could not read this message", { names: listUsers(unreadableFor, { me: me(), nameOf }) });
}

/** A bot in an encrypted group reads nothing, and no sending helps. Each check costs a request, so only the first users get one. */
export function withoutBots(users: string[]): string[] {
  return users.filter((user, i) => i >= maxReaders || !profileOf(user).bot);
}

/** Says that something which the user has yet to act on was unreadable or has expired, and which message shows the latest such report. */
export function openReport(chat: Chat | undefined): { text: string; target: string } | undefined {
  const openReports = chat?.openReports ?? [];
  const users = withoutBots([...new Set(openReports.map(({ user }) => user))]);
  const latest = openReports.findLast(({ user }) => users.includes(user));
  if (!latest) return undefined;
  if (latest.user === nobody) return { text: t("Something that you sent was not delivered"), target: latest.target };
  const names = listUsers(users.filter((user) => user !== nobody), { me: me(), nameOf });
  return { text: t("{names} could not read something that you sent", { names }), target: latest.target };
}
