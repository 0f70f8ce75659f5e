const keptMs = 5000;
const mostKept = 10;

/** A modal dialog silences the page behind it, so each has an announcer of its own. */
export function Announcer() {
  return <div class="announcer visually-hidden" aria-live="polite" />;
}

/** Has a screen reader say a text. In a flood, the texts beyond `mostKept` are dropped. */
export function announce(text: string): void {
  const region = [...document.querySelectorAll(".announcer")].at(-1);
  if (!region || region.childElementCount >= mostKept) return;
  const line = region.appendChild(Object.assign(document.createElement("p"), { textContent: text }));
  setTimeout(() => line.remove(), keptMs);
}
