export interface Span {
  text: string;
  /** An http or https address, if the span is a link. */
  href?: string;
}

// Control and formatting characters end a link, so that they cannot disguise its target.
const candidate = /\b(?:https?:\/\/|www\.)[^\s<>"\p{Cc}\p{Cf}，。、！？（）「」『』【】]{1,2000}/giu;
const brackets = [["(", ")"], ["[", "]"], ["{", "}"]] as const;

/** Splits a text into plain spans and links. The spans' texts add up to the input. */
export function findLinks(text: string): Span[] {
  const spans: Span[] = [];
  let done = 0;
  for (const match of text.matchAll(candidate)) {
    const link = trimPunctuation(match[0]);
    const href = addressOf(link);
    if (!href) continue;
    if (match.index > done) spans.push({ text: text.slice(done, match.index) });
    spans.push({ text: link, href });
    done = match.index + link.length;
  }
  if (done < text.length) spans.push({ text: text.slice(done) });
  return spans;
}

/** Drops the sentence's punctuation from the end of a link. A bracket stays if the link opened it. */
function trimPunctuation(link: string): string {
  const count = (character: string) => link.split(character).length;
  const unopened = new Map<string, number>(brackets.map(([open, close]) => [close, count(close) - count(open)]));
  let end = link.length;
  for (; end > 0; end--) {
    const last = link.charAt(end - 1);
    const surplus = unopened.get(last) ?? 0;
    if (surplus > 0) unopened.set(last, surplus - 1);
    else if (!".,;:!?'*”’»…،؛؟۔।".includes(last)) break;
  }
  return link.slice(0, end);
}

function addressOf(link: string): string | undefined {
  try {
    const url = new URL(/^www\./i.test(link) ? `https://${link}` : link);
    // https://bank.example@evil.example reads as one site and leads to another.
    return url.username || url.password ? undefined : url.href;
  } catch {
    return undefined;
  }
}
