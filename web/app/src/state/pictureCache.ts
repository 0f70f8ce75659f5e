// Keeps profiles' pictures and groups' icons between visits. Unlike the browser's HTTP cache, this cache is erased at a logout.
import { appUrl, scoped } from "../site";

const picturesKept = 256;
let opened: Promise<Cache | undefined> | undefined;

// A page without https has no caches, and a private window may refuse them.
const ignore = (): undefined => undefined;

export async function cachedPicture(id: string, download: () => Promise<Blob>): Promise<Blob> {
  const cache = await (opened ??= globalThis.caches?.open(scoped("pictures")).catch(ignore));
  const key = `${appUrl}/v1/media/${encodeURIComponent(id)}`;
  const kept = await cache?.match(key).then((response) => response?.blob()).catch(ignore);
  if (kept) return kept;

  const picture = await download();
  if (cache) keep(cache, key, picture).catch(ignore);
  return picture;
}

async function keep(cache: Cache, key: string, picture: Blob): Promise<void> {
  await cache.put(key, new Response(picture));
  for (const oldest of (await cache.keys()).slice(0, -picturesKept)) await cache.delete(oldest);
}

/** A download that ends later writes to the deleted cache, which the browser discards. */
export async function erasePictures(): Promise<void> {
  opened = undefined;
  await globalThis.caches?.delete(scoped("pictures")).catch(ignore);
}
