import { isUserId } from "../../../client/src/internal";
import { plainCode } from "../text/typed";

/** The user ids that typed text may mean, the most literal first. Ids are case-sensitive, and keyboards capitalise. */
export function candidateIds(typed: string): string[] {
  const text = plainCode(typed);
  const spellings = [text, text.replace(/^@/, "")].flatMap((id) => [id, id.toLowerCase()]);
  if (/^[+(\d][\d\s().\p{Pd}]+$/u.test(text)) spellings.push(text.replace(/[^+\d]/g, ""));
  return [...new Set(spellings)].filter(isUserId);
}

/** The names in a list, with the commas of any script. */
export function splitNames(typed: string): string[] {
  return typed.normalize("NFKC").split(/[,;،؛、]/).map((name) => name.trim()).filter(Boolean);
}

/** A last character other than a letter or digit is escaped, because apps take it for the punctuation after a link. */
export function userLink(origin: string, user: string): string {
  return `${origin}/#/user/${user.replace(/[^a-z\d]$/i, (last) => `%${last.charCodeAt(0).toString(16)}`)}`;
}

export function linkedUser(escaped: string): string | undefined {
  const user = escaped.replace(/%[2-7][\da-f]/gi, decodeURIComponent);
  return isUserId(user) ? user : undefined;
}

/** Chooses among the answers to a lookup of those ids. It does not guess between accounts that differ only in case. */
export function meantUser(ids: string[], registered: string[]): string | undefined {
  return ids.find((id) => registered.includes(id)) ?? (registered.length === 1 ? registered[0] : undefined);
}
