import { isUserId } from "../history/model";

/** The user ids that typed text may mean, the most literal first. Ids are case-sensitive, and keyboards capitalise. */
export function candidateIds(typed: string): string[] {
  const text = typed.normalize("NFKC").replace(/\p{Cf}/gu, "").trim();
  const spellings = [text, text.replace(/^@/, "")].flatMap((id) => [id, id.toLowerCase()]);
  if (/^[+(\d][\d\s().\p{Pd}]+$/u.test(text)) spellings.push(text.replace(/[^+\d]/g, ""));
  return [...new Set(spellings)].filter(isUserId);
}
