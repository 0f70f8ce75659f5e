import { isFile, pollOf, pollSign, textOf, type Body } from "../../../client/src/internal";

/** Everything in a message that a search should find. */
export function searchText(body: Body): string {
  if (isFile(body)) return `${textOf(body)} ${body.media.name}`.trim();
  if (body.type === "location") return [body.name, body.address].join(" ").trim();
  if (body.type === "contact") return [body.name, body.user, ...(body.phones ?? []), ...(body.emails ?? [])].join(" ").trim();
  const poll = pollOf({ body });
  return poll ? [pollSign + poll.question, ...poll.options].join("\n") : textOf(body);
}
