// The admin token. It is kept for this tab only, and sent in a header, never in a URL or a cookie.

import { signal } from "@preact/signals";

const key = "rookery-admin-token";

function stored(): string {
  try {
    return sessionStorage.getItem(key) ?? "";
  } catch {
    return ""; // the browser forbids storage
  }
}

export const token = signal(stored());
/** The token that the node last refused: "" if none was sent, and undefined while it accepts requests. */
export const refused = signal<string>();

export function setToken(value: string): void {
  token.value = value;
  try {
    sessionStorage.setItem(key, value);
  } catch {
    // The page asks again after a reload.
  }
}
