// The browser's Back closes what is on top. The history has at least one entry for each thing that is open,
// because Chrome skips an entry that a page adds after Back. Spare entries are reused and not removed:
// removing one is a navigation, which would race with the user's next step.
import { useLayoutEffect, useRef } from "preact/hooks";
import { host } from "../site";

const layers: { close: () => void; modal: boolean }[] = [];

const storedDepth = () => (history.state as { depth?: number } | null)?.depth;

/** How many of the app's entries precede the current one. */
let depth = storedDepth() ?? 0;

function addEntries(): void {
  if (host) return; // a frame shares the history of its page
  if (storedDepth() !== depth) history.replaceState({ depth }, "");
  while (depth < layers.length) history.pushState({ depth: ++depth }, "");
}

/** Lets Back call `close` while the component is the newest that is shown. Modal ones come first. */
export function useBack(close: () => void, modal = false): void {
  const layer = useRef({ close, modal }).current;
  layer.close = close;
  useLayoutEffect(() => {
    layers.push(layer);
    addEntries();
    return () => void layers.splice(layers.indexOf(layer), 1);
  }, []);
}

/** `keepAddress` must replace the address of the entry that Back has reached. */
export function followBack(keepAddress: () => void): void {
  addEntries();
  addEventListener("popstate", () => {
    const before = depth;
    // A link adds an entry without a state.
    depth = storedDepth() ?? depth + 1;
    if (depth >= before) return addEntries();
    keepAddress();
    const top = layers.findLast(({ modal }) => modal) ?? layers.at(-1);
    if (!top) return history.back();
    top.close();
    // A dialog may refuse to close.
    setTimeout(addEntries);
  });
}
