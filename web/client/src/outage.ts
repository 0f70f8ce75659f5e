// Tells a bot's own failures from those of the server, and waits for the latter to end.

import { hasCode } from "./errors.js";
import type { RequestOptions } from "./http.js";
import { sleep } from "./timer.js";
import { isGroup } from "./ids.js";
import type { ConnectionState, Conversation } from "./types.js";

/**
 * How long a conversation waits for a quarantine or a rate limit.
 * It is limited because acks are cumulative: in time, one message holds up all others.
 */
const patience = 60_000;
const shortestPause = 250;
const longestPause = 8000;
const probeInterval = 1000;

export interface Server {
  readonly state: ConnectionState;
  request(method: string, path: string, body: undefined, options: RequestOptions): Promise<unknown>;
}

function isOutage(thrown: unknown): boolean {
  return hasCode(thrown, "network", "offline", "unavailable");
}

/** Adds the short rate limits, which the backlog after an outage runs into. */
function isTransient(thrown: unknown): boolean {
  return hasCode(thrown, "rate_limited") ? thrown.retryAfterMs < patience : isOutage(thrown);
}

/** Reports whether a crash or a partition can be why a call has failed. */
function isClusterFault(thrown: unknown): boolean {
  const hasOtherCause = hasCode(thrown, "unavailable") && ["quarantined", "disk_full", "file_lost"].includes(thrown.reason);
  return isOutage(thrown) && !hasOtherCause;
}

/** What may have made an attempt fail. The handler's failures count, transient ones after `patience`, and the cluster's never. */
export type Cause = "handler" | "transient" | "cluster";

export class Outages {
  readonly #server: Server;
  readonly #stop: AbortSignal;
  /** How long each conversation has waited since its handler last succeeded. */
  readonly #waited = new Map<Conversation, number>();
  /** Each has its own signal, because Node warns of more than ten listeners on one. */
  readonly #pauses = new Set<AbortController>();
  #lastFailure = -Infinity;
  #lastClusterFault = -Infinity;
  #probing: Promise<boolean> | undefined;

  constructor(server: Server, stop: AbortSignal) {
    this.#server = server;
    this.#stop = stop;
    stop.addEventListener("abort", () => this.#pauses.forEach((pause) => pause.abort()));
  }

  /** Resolves after the time, or at the end of the run. */
  async pause(ms: number): Promise<void> {
    if (this.#stop.aborted) return;
    const pause = new AbortController();
    this.#pauses.add(pause);
    await sleep(ms, pause.signal);
    this.#pauses.delete(pause);
  }

  /** Takes the error of any REST call, because a handler may throw another in its place. */
  note(thrown: unknown): void {
    if (isClusterFault(thrown)) this.#lastClusterFault = performance.now();
    else if (isTransient(thrown)) this.#lastFailure = performance.now();
  }

  /** Says what may have spoiled the attempt that began at this time. */
  causeOf(thrown: unknown, began: number): Cause {
    if (isClusterFault(thrown) || this.#lastClusterFault >= began || this.#server.state.status !== "online") return "cluster";
    return isTransient(thrown) || this.#lastFailure >= began ? "transient" : "handler";
  }

  /** Asks the shards of the bot and of a conversation whether they are available. */
  async isAway(conversation: Conversation): Promise<boolean> {
    for (const path of ["/v1/devices", `/v1/${isGroup(conversation) ? "groups" : "users"}/${encodeURIComponent(conversation)}`]) {
      if (await this.#server.request("GET", path, undefined, {}).then(() => false, isClusterFault)) return true;
    }
    return this.#stop.aborted;
  }

  /** Waits after an attempt that the server may have spoiled. It returns false if the conversation has waited for too long, so that the attempt counts. */
  async waitOut(conversation: Conversation, cause: Cause, began: number, earlierWaits: number): Promise<boolean> {
    const attemptTook = performance.now() - began;
    this.#probing ??= this.#waitForServer().finally(() => (this.#probing = undefined));
    if (await this.#probing) return true;

    const pause = Math.min(shortestPause * 2 ** earlierWaits, longestPause);
    if (cause === "transient") {
      const waited = this.#waited.get(conversation) ?? 0;
      if (waited >= patience) return false;
      this.#waited.set(conversation, waited + pause + Math.min(attemptTook, longestPause));
    }
    await this.pause(pause);
    return true;
  }

  /** Lets these conversations wait for the full time again. */
  reset(applies: (conversation: Conversation) => boolean): void {
    for (const conversation of this.#waited.keys()) if (applies(conversation)) this.#waited.delete(conversation);
  }

  /** Reports whether it had to wait. */
  async #waitForServer(): Promise<boolean> {
    let wasAway = false;
    while (!this.#stop.aborted && (await this.#serverIsAway())) {
      wasAway = true;
      await this.pause(probeInterval);
    }
    return wasAway || this.#stop.aborted;
  }

  /** Asks for the bot's own account, because a connection can outlast a cluster's quorum. */
  async #serverIsAway(): Promise<boolean> {
    if (this.#server.state.status !== "online") return true;
    return this.#server.request("GET", "/v1/devices", undefined, { signal: this.#stop }).then(() => false, isOutage);
  }
}
