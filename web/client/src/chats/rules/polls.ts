// A poll is a text of a fixed form, and a vote is a reaction to it, as docs/reference/content.md describes.
// So every client can show one and vote, and whatever keeps or moves messages does the same for polls.
import { timeOf } from "./positions.js";
import type { Message } from "./rows.js";

export interface Poll {
  question: string;
  options: string[];
  multiple: boolean;
}

export const mostOptions = 12;
export const longestLine = 255;
export const pollSign = "📊 ";
const endings = ["To vote, react with a number.", "To vote, react with one or more numbers."];

export function pollText({ question, options, multiple }: Poll): string {
  return [pollSign + question, ...options.map((option, i) => `${i + 1}. ${option}`), endings[Number(multiple)]].join(
    "\n",
  );
}

/** An edited text is no poll, because its votes may have been for other options. */
export function pollOf({ body, editOrder }: Pick<Message, "body" | "editOrder">): Poll | undefined {
  if (body.type !== "text" || editOrder !== undefined || !body.text.startsWith(pollSign)) return undefined;
  const lines = body.text.split("\n", mostOptions + 2);
  const multiple = lines.pop() === endings[1];
  const [question = "", ...options] = lines.map((line) => line.slice(line.indexOf(" ") + 1).slice(0, longestLine));
  const poll = { question, options, multiple };
  return options.length >= 2 && pollText(poll) === body.text ? poll : undefined;
}

/** The numbers, from 1, of the options that a reaction chooses. */
export function choicesIn(poll: Poll, reaction: string): number[] {
  const numbers = new Set(reaction.match(/\d+/g)?.map(Number));
  return [...numbers].filter((n) => n >= 1 && n <= poll.options.length).slice(0, poll.multiple ? undefined : 1);
}

export function countVotes(poll: Poll, reactions: Message["reactions"] = []): { option: string; users: string[] }[] {
  const votes = poll.options.map((option) => ({ option, users: [] as string[] }));
  for (const { user, emoji } of reactions) {
    for (const number of choicesIn(poll, emoji)) votes[number - 1]?.users.push(user);
  }
  return votes;
}

/** The server's history keeps 256 reactions or 32 KiB of them. This many votes fit even with long user ids. */
const votesSurelyKept = 128;

/** A device gets no votes while its user is no member. `outsideAt` is the chat's mark `outside`. */
export function mayLackVotes(poll: Pick<Message, "position" | "fetched" | "reactions">, outsideAt = 0): boolean {
  const { position, fetched = false, reactions = [] } = poll;
  return timeOf(position) < outsideAt || (fetched && reactions.length >= votesSurelyKept);
}
