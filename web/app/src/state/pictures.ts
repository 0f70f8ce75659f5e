import { useEffect } from "preact/hooks";
import { keyedSignals } from "./keyed";
import { cachedPicture } from "./pictureCache";
import { client, online } from "./session";

const urls = keyedSignals<string | undefined>(() => undefined);
const requested = new Set<string>();

/** The blob: URL of a profile's picture or a group's icon, once it has loaded. */
export function usePicture(id: string | undefined): string | undefined {
  const connected = online.value;
  useEffect(() => {
    if (!id?.startsWith("m_") || requested.has(id) || client().state.status === "closed") return;
    requested.add(id);
    cachedPicture(id, () => client().media.downloadPicture(id)).then(
      (blob) => (urls(id).value = URL.createObjectURL(blob)),
      () => requested.delete(id),
    );
  }, [id, connected]);
  return id ? urls(id).value : undefined;
}
