import { isFile, pollOf, pollSign, textOf, withoutMarks, type Body } from "../../../client/src/internal";
import { searchWords } from "./search";

/**
 * Returns the text as the chat displays it, without formatting marks. A search calls this for every message, so the
 * parser is skipped if the text has no marks.
 */
function asShown(text: string): string {
  return /[*_~`]/.test(text) ? withoutMarks(text) : text;
}

/** The words and phrases of a query, to look for in a `searchText`. */
export function queryTerms(query: string): string[] {
  return searchWords(asShown(query));
}

/** Everything in a message that a search should find. */
export function searchText(body: Body): string {
  if (isFile(body)) return `${asShown(textOf(body))} ${body.media.name}`.trim();
  if (body.type === "location") return [body.name, body.address].join(" ").trim();
  if (body.type === "contact") return [body.name, body.user, ...(body.phones ?? []), ...(body.emails ?? [])].join(" ").trim();
  const poll = pollOf({ body });
  return poll ? [pollSign + poll.question, ...poll.options].join("\n") : asShown(textOf(body));
}
