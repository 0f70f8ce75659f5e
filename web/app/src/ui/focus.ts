import { hasKeyboard } from "./keys";

/**
 * Returns a function that finds the element to focus after this control is removed. That is the enclosing message list
 * or panel, or else the chat's composer or messages.
 */
function successorOf(control: Element): () => HTMLElement | null | undefined {
  const around = control.parentElement?.closest<HTMLElement>("[tabindex]");
  const chat = control.closest(".conversation");
  return () => {
    if (around?.isConnected) return around;
    // On a phone, focusing the composer would open the on-screen keyboard.
    const composer = hasKeyboard() ? chat?.querySelector<HTMLElement>("textarea") : undefined;
    return composer ?? chat?.querySelector<HTMLElement>(".scroller");
  };
}

/** Moves the focus to a nearby element when the focused control is removed. Runs until the signal aborts. */
export function keepFocus(signal: AbortSignal): void {
  let focused: { control: Element; successor: ReturnType<typeof successorOf> } | undefined;
  const onFocus = ({ target }: FocusEvent) => {
    // A dialog or a menu gives the focus back to the control that opened it.
    if (target instanceof Element && !target.closest("dialog")) focused = { control: target, successor: successorOf(target) };
  };
  const removals = new MutationObserver(() => {
    const isLost = document.activeElement === document.body && document.hasFocus();
    if (isLost && focused?.control.isConnected === false) focused.successor()?.focus({ preventScroll: true });
  });
  addEventListener("focusin", onFocus, { signal });
  removals.observe(document.body, { subtree: true, childList: true });
  signal.addEventListener("abort", () => removals.disconnect());
}
