export const languages = { en: "English", es: "Español", pt: "Português", de: "Deutsch", hi: "हिन्दी", ar: "العربية" };
export type Language = keyof typeof languages;

/** Translations by their English text. A plural is found by its English plural, and has a text for each form. */
export type Catalogue = Record<string, string | Partial<Record<Intl.LDMLPluralRule, string>>>;

export const placeholder = /\{(\w+)\}/g;

/** The chosen language, or else the browser's first that the app has. It keeps the browser's region, as in "pt-BR". */
export function bestLocale(chosen: string | null, preferred: readonly string[]): string {
  // Some systems report tags that Intl refuses, such as "en-US@posix".
  const tags = preferred.flatMap((tag) => /^[a-z]{2}\b(?:-(?:[A-Za-z]{2}|\d{3})\b)?/.exec(tag) ?? []);
  const code = [chosen, ...tags.map((tag) => tag.slice(0, 2))].find((code) => code && Object.hasOwn(languages, code)) ?? "en";
  const region = code === "en" ? (tags[0]?.slice(2) ?? "") : "";
  return tags.find((tag) => tag.startsWith(code)) ?? code + region;
}

/** The hash that stands for a key in a built catalogue. It must not change, because browsers keep catalogues across upgrades. */
export function shortKey(key: string): string {
  let hash = 0;
  for (let i = 0; i < key.length; i++) hash = (hash * 131 + key.charCodeAt(i)) % 60_466_169; // at most five digits in base 36
  return hash.toString(36);
}

/** The translation, or else the English text without its context. */
export function lookUp(catalogue: Catalogue | undefined, key: string, form: Intl.LDMLPluralRule = "other", english = key): string {
  const entry = catalogue?.[key] ?? catalogue?.[shortKey(key)];
  return (typeof entry === "string" ? entry : (entry?.[form] ?? entry?.other)) ?? english.slice(english.indexOf("|") + 1);
}
