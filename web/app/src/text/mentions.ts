// Mentions as they are typed and shown.
import { isMentioned, splitMentions } from "../../../client/src/internal";
import { isolate } from "./language";

/** What follows the "@" of a mention that ends the text. A Japanese keyboard writes a wide one. */
export function typedMention(text: string): string | undefined {
  return /(?<![\w+.@/-])[@＠](\S{0,64})$/.exec(text.slice(-66))?.[1];
}

/** Replaces the user id of each mention with a name. Among words that run from right to left, each keeps its "@" in front. */
export function nameMentions(text: string, mentions: string[] | undefined, name: (typed: string) => string): string {
  if (!mentions?.length) return text;
  const enclose = /[\u0590-\u08ff]/.test(text) ? (mention: string) => `\u2068${mention}\u2069` : isolate;
  const show = (typed: string) => (isMentioned(typed, mentions) ? enclose(`@${name(typed)}`) : `@${typed}`);
  return splitMentions(text).map((part, i) => (i % 2 === 0 ? part : show(part))).join("");
}
