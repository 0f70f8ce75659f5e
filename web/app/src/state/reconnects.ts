// Spreads the requests that follow a reconnect. After a server's restart, all its tabs connect at the same time.
import { effect, untracked } from "@preact/signals";
import { roughly } from "../../../client/src/internal";
import { online } from "./session";

/** After a longer gap, much may have changed, and the client's backoff has spread the tabs already. */
const shortGapMs = 2 * 60_000;
const recheckMs = 2 * 60_000;

/** Runs `check` after each connection: at once after the first or a long gap, and otherwise some minutes later. */
export function afterConnecting(check: () => void): void {
  let lostAt = -Infinity;
  let timer: ReturnType<typeof setTimeout> | undefined;
  const run = () => {
    clearTimeout(timer);
    timer = undefined;
    if (online.peek()) untracked(check);
  };
  effect(() => {
    if (!online.value) return;
    if (Date.now() - lostAt >= shortGapMs) run();
    else timer ??= setTimeout(run, roughly(recheckMs));
    return () => void (lostAt = Date.now());
  });
}
