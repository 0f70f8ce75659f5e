// A device that the server has unlinked for not being in use, or has lost in a restore. Its successor takes over the history.
import { scoped } from "../site";

const lostKey = scoped("rookery.account.lostDevice");
const loginKey = scoped("rookery.logInAgain");

export function lostDevice(): number | undefined {
  return Number(localStorage.getItem(lostKey)) || undefined;
}

export function setLostDevice(device: number | undefined): void {
  if (device) localStorage.setItem(lostKey, String(device));
  else localStorage.removeItem(lostKey);
}

export function showLogin(): void {
  sessionStorage.setItem(loginKey, "asked");
  location.reload();
}

/** Whether this page load shows the login. A reload returns to the chats, unless it brings an identity provider's answer. */
export function startsAtLogin(): boolean {
  const step = sessionStorage.getItem(loginKey);
  if (!step || !lostDevice()) return false;
  sessionStorage.setItem(loginKey, "shown");
  return step === "asked" || new URLSearchParams(location.search).has("state");
}
