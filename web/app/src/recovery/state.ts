// What this tab knows about the vault, and the steps with a recovery key that a reload can interrupt.
import { effect, signal, type Signal } from "@preact/signals";
import type { VaultStatus } from "@rookery/client";
import { roughly } from "../../../client/src/internal";
import { deviceStatus } from "../encryption/state";
import { coalesce } from "../state/keyed";
import { afterConnecting } from "../state/reconnects";
import { accountPrefix, client } from "../state/session";

export const vault = signal<VaultStatus | undefined>(undefined);

/** A text that all tabs share, and that outlives a reload. */
function storedText(name: string): Signal<string> {
  const key = accountPrefix + name;
  const text = signal(localStorage.getItem(key) ?? "");
  effect(() => (text.value ? localStorage.setItem(key, text.value) : localStorage.removeItem(key)));
  addEventListener("storage", () => (text.value = localStorage.getItem(key) ?? ""));
  return text;
}

function storedFlag(name: string): Signal<boolean> {
  const text = storedText(name);
  const flag = signal(text.peek() !== "");
  effect(() => void (flag.value = text.value !== ""));
  effect(() => void (text.value = flag.value ? "yes" : ""));
  return flag;
}

/** When a tab last began to make a key. */
export const keyBegun = storedText("keyBegun");

/** Names the newest key that any tab has made. It is no secret. */
export const newestKey = storedText("newestKey");

/** The time of the last recovery here, if other devices were linked then. */
export const recoveredBesideOthers = storedText("recoveredBesideOthers");

/** A key was made here, and the user has not said that it is saved. */
export const keyUnsaved = storedFlag("keyUnsaved");

/** When a tab last showed a key that is to replace the present one, until the replacement is done. */
export const replacementShown = storedText("replacementShown");

/** A recovery has begun here, and its history is not imported yet. */
export const restoreUnfinished = storedFlag("restoreUnfinished");

/** This tab is running a recovery. */
export const restoring = signal(false);

/** The fraction of its history that is imported. */
export const restored = signal<number | undefined>(undefined);

/** Holds, in sessionStorage, the recovery key until its history is imported. */
export const typedKey = `${accountPrefix}recoveryKey`;

const slowPollMs = 5 * 60_000;
let pollMs = slowPollMs;
let poll: ReturnType<typeof setTimeout> | undefined;

/** No event reports a problem with the vault, or that another device has passed its keys to this one. */
export const refreshVault = coalesce(async () => {
  // The last answer stays after a failure. The settings ask for themselves, and show the error.
  const status = await client().recovery.status().catch(() => vault.peek());
  vault.value = status;
  const keysExpected = status?.exists && !status.active && deviceStatus.peek()?.approved;
  clearTimeout(poll);
  // An event reports a new vault.
  if (!status || status.offline || status.exists) poll = setTimeout(() => void refreshVault(), keysExpected ? pollMs : roughly(slowPollMs));
  pollMs = Math.min(2 * pollMs, slowPollMs);
});

/** The warning about a lost device ends when no device from before the recovery is linked. */
async function checkLostDevices(): Promise<void> {
  const recoveredAt = Number(recoveredBesideOthers.peek());
  const devices = recoveredAt ? await client().account.devices().catch(() => undefined) : undefined;
  if (devices?.every(({ current, linkedAt }) => current || linkedAt > recoveredAt)) recoveredBesideOthers.value = "";
}

export function startRecovery(): void {
  client().on("devices", () => void checkLostDevices());
  afterConnecting(() => void checkLostDevices());
  client().on("vault", () => void refreshVault());
  const refresh = () => {
    pollMs = 1000;
    void refreshVault();
  };
  effect(() => {
    if (deviceStatus.value) refresh();
  });
  afterConnecting(() => deviceStatus.peek() && refresh());
}
