import { effect, signal } from "@preact/signals";
import { host } from "../site";

const key = "rookery.theme";

/** "light", "dark", or "system" to follow the device. */
export const theme = signal(localStorage.getItem(key) ?? "system");

effect(() => {
  document.documentElement.dataset["theme"] = theme.value;
  if (!host) localStorage.setItem(key, theme.value); // an element follows its page
});
