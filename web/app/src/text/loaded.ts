// The user's catalogue, which boot.ts loads before the app starts.
import { host, scoped } from "../site";
import { bestLocale, type Catalogue } from "./catalogue";

export const languageKey = "rookery.language";

/** It stays English if the catalogue does not load. */
export const loaded: { locale: string; catalogue?: Catalogue } = { locale: "en" };

const ignore = () => undefined;

/** Set while only the texts of the first screens are loaded. */
let fetchWhole: (() => Promise<void>) | undefined;
let fetching: Promise<void> | undefined;

export async function loadLanguage(): Promise<void> {
  const wanted = bestLocale(host?.language ?? localStorage.getItem(languageKey), navigator.languages);
  loaded.catalogue = await load(wanted.slice(0, 2)).catch(ignore);
  if (loaded.catalogue) loaded.locale = wanted;
}

/** The build calls this before each `import()`. After a failure the missing texts are English, and the next call tries again. */
export async function loadAllTexts(): Promise<void> {
  await (fetching ??= fetchWhole?.().catch(ignore).finally(() => (fetching = undefined)));
}

async function download(url: string): Promise<Response> {
  const response = await fetch(url);
  if (!response.ok) throw new Error(`${url} did not load`);
  return response;
}

/** Keeps one whole catalogue in a cache, for starting offline and for the service worker. There is no cache without HTTPS. */
async function load(code: string): Promise<Catalogue> {
  if (code === "en") {
    void globalThis.caches?.delete(scoped("language")).catch(ignore);
    return {};
  }
  const url = new URL(`../languages/${code}.json`, import.meta.url).href;
  const cache = await globalThis.caches?.open(scoped("language")).catch(ignore);
  const saved = await cache?.match(code, { ignoreVary: true });
  if (saved?.url === url) return (await saved.json()) as Catalogue;

  const first = await download(new URL(`../languages/${code}.json?first`, import.meta.url).href).catch(ignore);
  if (!first && !saved) throw new Error(`the catalogue ${code} did not load`);
  const catalogue = { ...(await saved?.json()), ...(await first?.json()) } as Catalogue;
  fetchWhole = async () => {
    const whole = await download(url);
    Object.assign(catalogue, await whole.clone().json());
    fetchWhole = undefined;
    for (const old of (await cache?.keys()) ?? []) await cache?.delete(old);
    await cache?.put(code, whole);
  };
  return catalogue;
}
