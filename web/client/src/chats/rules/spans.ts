// Which parts of a conversation this device has fetched from the server. A jump to a search result leaves a gap between two.
import { clockOf } from "./positions.js";
import type { Span } from "./rows.js";

/** Returns the spans with another, joined where they touch, oldest first. */
export function addSpan(spans: Span[], added: Span): Span[] {
  let joined = added;
  const apart: Span[] = [];
  for (const span of spans) {
    if (span.to < added.from || span.from > added.to) {
      apart.push(span);
      continue;
    }
    // At a tie the new cursor wins, so that an empty page moves it on.
    if (span.from < joined.from) joined = { ...joined, from: span.from, before: span.before };
    if (span.to > joined.to) joined = { ...joined, to: span.to, after: span.after };
  }
  return [...apart, joined].sort((a, b) => (a.from < b.from ? -1 : 1));
}

/** The span that has a position, or else the next newer one. */
export function spanAt(spans: Span[] | undefined, position: string): Span | undefined {
  return spans?.find(({ to }) => to >= clockOf(position));
}
