import { hasKeyboard } from "./keys";

/** Where the focus goes when this control is removed: to the list of messages or the panel around it, or else to its chat. */
function successorOf(control: Element): () => HTMLElement | null | undefined {
  const around = control.parentElement?.closest<HTMLElement>("[tabindex]");
  const chat = control.closest(".conversation");
  return () => {
    if (around?.isConnected) return around;
    // On a phone, the composer would open the keyboard.
    const composer = hasKeyboard() ? chat?.querySelector<HTMLElement>("textarea") : undefined;
    return composer ?? chat?.querySelector<HTMLElement>(".scroller");
  };
}

/** Keeps the keyboard's place when the control with the focus is removed. It runs until the signal aborts. */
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
