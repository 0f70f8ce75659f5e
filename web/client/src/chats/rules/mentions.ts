// A mention is "@" and a user id, at the start of a word.
import { isUserId } from "./kinds.js";
import { withoutMarks } from "./markup.js";

/** The server's limit. */
const mostMentions = 64;

/** Cuts a text so that every second part is a user id without its "@". A full stop after one ends the sentence. */
export function splitMentions(text: string): string[] {
  return text.split(/(?<![\w+.@/-])@([\w+.@-]*[\w+-])/);
}

export function findMentions(text: string): string[] {
  return [...new Set(splitMentions(withoutMarks(text, " ")).filter((part, i) => i % 2 === 1 && isUserId(part)))].slice(
    0,
    mostMentions,
  );
}

/** A message's mentions with those of its edited text. */
export function addMentions(known: string[] | undefined, text: string): string[] | undefined {
  const found = findMentions(text);
  return found.length > 0 ? [...new Set([...found, ...(known ?? [])])].slice(0, mostMentions) : known;
}

export function isMentioned(user: string, mentions: string[] = []): boolean {
  return mentions.some((mention) => mention.toLowerCase() === user.toLowerCase());
}
