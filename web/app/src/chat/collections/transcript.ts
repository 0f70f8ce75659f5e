import { countVotes, isFile, isSuspect, pollOf, textOf, type Message } from "../../../../client/src/internal";
import { searchText } from "../../text/searchText";
import { summaryOf } from "../../state/chats";
import { knownName } from "../../state/people";
import { describeWarning, shownText } from "../../text/describe";
import { locale, plural, t } from "../../text/language";

/** A transcript is read on later days, so it never says "Today". */
const moment = new Intl.DateTimeFormat(locale, { dateStyle: "medium", timeStyle: "short" });

/** All that a message says, as plain text. */
export function wholeText(message: Message, fileName?: string): string {
  const { body } = message;
  const poll = pollOf(message);
  if (poll) return [summaryOf(message), ...countVotes(poll, message.reactions).map(({ option, users }) => `${option}: ${plural(users.length, "{count} vote", "{count} votes")}`)].join("\n");
  if (isFile(body)) return `<${fileName ?? body.media.name}> ${textOf(body)}`.trim();
  if (body.type === "location") return `${searchText(body)} geo:${body.latitude},${body.longitude}`.trim();
  return shownText(textOf(body) || searchText(body)) || summaryOf(message);
}

/** A message with its time and sender. Further lines are indented, so that none can pass for another message. */
export function transcriptEntry(message: Message, fileName?: string): string {
  const { from, time, body, protection, editOrder, state } = message;
  const name = knownName(from) || from;
  const notes = [name !== from && from, isSuspect(protection) && describeWarning(protection), "forwarded" in body && t("Forwarded"), editOrder !== undefined && t("Edited"), state && t("Not sent")];
  const sender = [name, ...notes.flatMap((note) => (note ? `(${note})` : []))].join(" ");
  return `[${moment.format(time)}] ${sender}: ${wholeText(message, fileName)}`.replace(/\r\n|[\n\r\v\f\u0085\u2028\u2029]/g, "\n    ");
}
