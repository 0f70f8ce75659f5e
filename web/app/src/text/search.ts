/** Removes case and accents, so that "cafe" finds "Café". */
function fold(text: string): string {
  return text.normalize("NFKD").replace(/[\u0300-\u036f]/g, "").toLowerCase();
}

export function searchWords(query: string): string[] {
  return fold(query).split(/\s+/).filter(Boolean);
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
