import { plainDigits } from "./typed";

/** Invisible characters, accents, the vowel marks of Hebrew, Arabic and Syriac, and variation selectors. */
// eslint-disable-next-line no-misleading-character-class -- the marks are matched one by one
const optional = /\p{Cf}|\p{Variation_Selector}|(?=\p{Mn})[\u0300-\u074f\u0870-\u08ff\u1ab0-\u1aff\u1dc0-\u1dff\ufe20-\ufe2f]/gu;
const plain: Record<string, string> = {
  ß: "ss", æ: "ae", œ: "oe", ø: "o", ł: "l", đ: "d", ð: "d", ħ: "h", þ: "th", ı: "i", ς: "σ",
  "‘": "'", "’": "'", "ʼ": "'", "“": '"', "”": '"', "‐": "-",
  "\u05f3": "'", "\u05f4": '"', "\u0640": "", "\u0671": "\u0627", "\u06cc": "\u064a", "\u06a9": "\u0643",
};
const variants = new RegExp(Object.keys(plain).join("|"), "g");
/** Each lies 0x60 above its hiragana. */
const katakana = /[ァ-ヶヽ]/g;
/** A phrase in quotes, or else a word. A phrase that is not closed runs to the end, unless its quote may be an apostrophe. */
const term = /["„«»「『](.*?)(?:["«»」』](?:[^\p{L}\p{N}]|$)|$)|['‚‹›](.+?)['‹›](?:[^\p{L}\p{N}]|$)|\S+/gu;

/** Removes case and accents, so that "cafe" finds "Café". It must find all that the server's package `words` does. */
export function fold(text: string): string {
  const letters = plainDigits(text.normalize("NFKD")).replace(optional, "").toLowerCase().replace(variants, (variant) => plain[variant] ?? variant);
  return letters.replace(katakana, (kana) => String.fromCharCode(kana.charCodeAt(0) - 0x60)).replace(/\s+/g, " ");
}

export function searchWords(query: string): string[] {
  return Array.from(fold(query).matchAll(term), ([word, double, single]) => (double ?? single ?? word).trim()).filter(Boolean);
}

export function matches(text: string, words: string[]): boolean {
  const folded = fold(text);
  return words.every((word) => folded.includes(word));
}

/** Cuts a text around the first occurrence of a folded word: what precedes it, the match, and the rest. */
export function excerpt(text: string, word: string): [string, string, string] {
  const lead = 24;
  const characters = Array.from(text);
  // Folding changes lengths, so each folded unit remembers its character.
  const origins = characters.flatMap((character, i) => Array<number>(fold(character).length).fill(i));
  const at = characters.map(fold).join("").indexOf(word);
  if (at < 0) return [text, "", ""];
  const start = origins[at] ?? 0;
  const end = Math.max(origins[at + word.length] ?? characters.length, start + 1);
  const before = (start > lead ? "…" : "") + characters.slice(Math.max(0, start - lead), start).join("");
  return [before, characters.slice(start, end).join(""), characters.slice(end, end + 200).join("")];
}
