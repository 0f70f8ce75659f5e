// Text in the user's language. This module waits for the catalogue, and a change of language
// reloads the page, so other modules may translate their constants.
import { host, scoped } from "../site";
import { bestLocale, languages, lookUp, placeholder, type Catalogue, type Language } from "./catalogue";

export { languages };
export const languageKey = "rookery.language";

type Values = Record<string, string | number>;

const inPage = typeof document !== "undefined";
const wanted = inPage ? bestLocale(host?.language ?? localStorage.getItem(languageKey), navigator.languages) : "en";
const catalogue = inPage ? await load(wanted.slice(0, 2)).catch(() => undefined) : undefined;

/** The language with the browser's region, for dates and numbers. It is English if the catalogue did not load. */
export const locale = catalogue ? wanted : "en";
export const language = locale.slice(0, 2) as Language;
export const rightToLeft = language === "ar";
const forms = new Intl.PluralRules(locale);
const numbers = new Intl.NumberFormat(locale);

if (inPage) Object.assign(document.documentElement, { lang: language, dir: rightToLeft ? "rtl" : "ltr" });

/** Keeps one catalogue in a cache, for starting offline and for the service worker. There is no cache without HTTPS. */
async function load(code: string): Promise<Catalogue> {
  const ignore = () => undefined;
  if (code === "en") {
    void globalThis.caches?.delete(scoped("language")).catch(ignore);
    return {};
  }
  const url = new URL(`../languages/${code}.json`, import.meta.url).href;
  const cache = await globalThis.caches?.open(scoped("language")).catch(ignore);
  const saved = await cache?.match(code, { ignoreVary: true });
  const fresh = saved?.url === url ? undefined : await fetch(url).catch(ignore);
  if (fresh?.ok && cache) {
    for (const old of await cache.keys()) await cache.delete(old);
    await cache.put(code, fresh.clone()).catch(ignore);
  }
  const response = fresh?.ok ? fresh : saved;
  if (!response) throw new Error(`the catalogue ${code} did not load`);
  return (await response.json()) as Catalogue;
}

/** Keeps the writing direction of a name from affecting the sentence around it. */
export function isolate(name: string): string {
  const exposed = name.replace(/\u2068[^\u2066-\u2069]*\u2069/g, "");
  // Isolated parts with only punctuation between them have no direction, and would run from left to right.
  return (rightToLeft ? /[^\s\p{P}]/u.test(exposed) : /[\u0590-\u08ff\p{Cf}]/u.test(exposed)) ? `\u2068${name}\u2069` : name;
}

function fill(text: string, values: Values): string {
  return text.replace(placeholder, (whole, name: string) => {
    const value = values[name];
    if (value === undefined) return whole;
    return typeof value === "number" ? numbers.format(value) : isolate(value);
  });
}

/** Translates a literal such as "Remove {name}?". A context for translators goes before a bar: "verb|Post". */
export function t(text: string, values: Values = {}): string {
  return fill(lookUp(catalogue, text), values);
}

/** Translates a text that depends on a number, which fills {count}. */
export function plural(count: number, one: string, other: string, values: Values = {}): string {
  return fill(lookUp(catalogue, other, forms.select(count), count === 1 ? one : other), { count, ...values });
}
