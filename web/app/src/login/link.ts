import { RookeryError } from "@rookery/client";
import { preloadMachine } from "../../../client/src/internal";
import type { Credentials } from "../state/session";
import { t } from "../text/language";
import { confirm } from "../ui/Dialog";

export type Enter = (credentials: Credentials) => Promise<void>;

/** Such as "Firefox on Linux", for the list of linked devices. */
function deviceName(): string {
  const first = (names: [string, string][]) => names.find(([mark]) => navigator.userAgent.includes(mark))?.[1];
  const browser = first([["Edg", "Edge"], ["Firefox", "Firefox"], ["Chrome", "Chrome"], ["Safari", "Safari"]]) ?? t("Browser");
  const system = first([["Android", "Android"], ["iPhone", "iPhone"], ["iPad", "iPad"], ["Windows", "Windows"], ["Mac", "macOS"], ["Linux", "Linux"]]);
  return system ? t("{browser} on {system}", { browser, system }) : browser;
}

/** Others write in plaintext to a user who has never had keys, so no account or device is made before the app can encrypt. */
export async function loadEncryption(): Promise<void> {
  await preloadMachine().catch((cause: unknown) => {
    throw new Error(t("The app could not load its encryption. Check your connection and try again."), { cause });
  });
}

/** Links this browser. At the limit of devices, it asks before it replaces one, and returns false if the user declines. */
export async function linkDevice(enter: Enter, proof: { user: string; password: string } | { issuerToken: string }): Promise<boolean> {
  const credentials = { ...proof, deviceName: deviceName(), replaceOldest: false };
  await loadEncryption();
  try {
    await enter(credentials);
  } catch (error) {
    if (!(error instanceof RookeryError && error.reason === "too_many_devices")) throw error;
    const text = t("Your account has as many devices as it may have. To continue, log out the one that was used least recently.");
    if (!(await confirm(t("Too many devices"), text, t("Log out that device")))) return false;
    await enter({ ...credentials, replaceOldest: true });
  }
  return true;
}
