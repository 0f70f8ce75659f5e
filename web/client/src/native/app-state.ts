import type { Client } from "../client.js";
import { invalid } from "../errors.js";
import { sleepers } from "../sleep.js";

/** What is used of React Native's `AppState`. */
export interface AppStateSource {
  addEventListener(type: "change", listener: (state: string) => void): { remove(): void };
}

/**
 * Disconnects the client in the background, once its outbox is empty, and reconnects it when the app returns.
 * A connected device would ack messages that nobody sees, and get no push for them. The result, or closing the client, ends this.
 */
export function followAppState(client: Client, appState: AppStateSource): () => void {
  const sleep = sleepers.get(client);
  if (!sleep) throw invalid("client: must be the result of await Client.open");
  let mustSleep = false;

  const sleepIfAllSent = (): void => {
    if (!mustSleep || client.outbox.length > 0) return;
    mustSleep = false;
    sleep();
  };

  // iOS is `inactive` under a system dialog and in the app switcher, where the app still runs.
  const subscription = appState.addEventListener("change", (state) => {
    mustSleep = state === "background";
    if (state === "active") client.wake();
    sleepIfAllSent();
  });
  const stopListening = client.onAny(() => (client.state.status === "closed" ? stop() : sleepIfAllSent()));

  function stop(): void {
    subscription.remove();
    stopListening();
    if (client.state.status !== "closed") client.wake();
  }
  return stop;
}
