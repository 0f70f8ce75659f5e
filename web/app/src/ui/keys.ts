/** Keeps the keys of an input method from the whole app. Its Enter takes a word, and its Escape drops one. */
export function ignoreComposingKeys(): void {
  const onKeyDown = (event: KeyboardEvent) => {
    // Safari ends a composition before the key that ends it, and marks that key only with the code 229.
    if (!event.isComposing && (event as { keyCode: number }).keyCode !== 229) return;
    event.stopImmediatePropagation();
    // The browser itself would submit a form, clear a search or close a dialog.
    if (event.key === "Enter" || event.key === "Escape") event.preventDefault();
  };
  addEventListener("keydown", onKeyDown, true);
}

/** Reports whether this is Ctrl or ⌘ with a letter. A layout without Latin letters goes by the key's place. */
export function isShortcut({ ctrlKey, metaKey, altKey, key, code }: KeyboardEvent, letter: string): boolean {
  return (ctrlKey || metaKey) && !altKey && (/^[ -~]$/.test(key) ? key.toUpperCase() === letter : code === `Key${letter}`);
}

export const hasKeyboard = () => matchMedia("(hover: hover), (pointer: none)").matches;

/** Reports whether a key sends the typed text. A phone has no Shift+Enter, so on a phone Enter begins a new line. */
export function isSendKey({ key, shiftKey, ctrlKey, metaKey }: KeyboardEvent): boolean {
  return key === "Enter" && !shiftKey && (hasKeyboard() || ctrlKey || metaKey);
}
