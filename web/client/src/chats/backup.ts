// Gives the vault this device's chats whenever the vault may lack some. The client itself saves only what arrives
// while there is a vault.
import { vaultPorts } from "../receivers.js";
import type { Model } from "./model.js";
import { coalesce } from "./tasks.js";

/** No event reports that another device has passed the vault's key to this one. Looking costs no request. */
const lookEveryMs = 30_000;
const retryMs = 600_000;

export function followVault(model: Model): void {
  const { client, notes } = model;
  const port = vaultPorts.get(client.recovery);
  if (!port || !client.encryption.enabled) return;

  port.history = async (signal) => (await import("./vault.js")).historyForVault(model, signal);
  const fill = (port.fill = coalesce(async () => {
    // The backlog may have a deletion, or the end of a timer.
    const edition = client.state.synced ? await port.edition() : "";
    if (!edition || edition === notes.get("vaultFilled")) return;
    await (await import("./vault.js")).fillVault(model);
  }));

  // The vault's status reports a failure to save.
  const look = (): void => {
    const next = (ms: number) => () => model.later("vault", ms, look);
    fill().then(next(lookEveryMs), next(retryMs));
  };
  client.on("state", look);
  client.on("vault", look);
  look();
}
