// Carries the page's theme into the frame, which inherits nothing.

/** `--rookery-NAME` on the element sets the app's `--NAME`. */
const variables = [
  "accent", "on-accent", "surface", "raised", "sunken", "wallpaper", "bubble", "bubble-own", "hover", "selected",
  "text", "muted", "link", "read", "danger", "warning", "line", "outline", "radius",
];
/** No event reports a change of a computed style. */
const pollMs = 250;

/** The build compiles `light-dark()` away, so the app's colours follow its theme and not an inline `color-scheme`. */
function themeOf(colorScheme: string): string {
  const declared = colorScheme === "normal" ? parent.document.querySelector<HTMLMetaElement>("meta[name=color-scheme]")?.content : colorScheme;
  if (!declared?.includes("dark")) return "light";
  return declared.includes("light") ? "system" : "dark";
}

export function followTheme(element: HTMLElement): void {
  const outer = parent.getComputedStyle(element);
  const { style, dataset } = document.documentElement;
  const copy = (): void => {
    for (const name of variables) style.setProperty(`--${name}`, outer.getPropertyValue(`--rookery-${name}`));
    dataset["theme"] = themeOf(outer.colorScheme);
    document.body.style.fontFamily = outer.getPropertyValue("--rookery-font");
  };
  copy();
  setInterval(() => document.hidden || copy(), pollMs);
}

const link = Object.assign(document.createElement("link"), { rel: "stylesheet" });

/** The frame resolves a relative address as its page does. */
export function setStylesheet(address: string | null): void {
  if (!address) return link.remove();
  if (link.getAttribute("href") !== address) link.href = address;
  if (!link.isConnected) document.head.append(link);
}
