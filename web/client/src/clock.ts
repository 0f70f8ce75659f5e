/** A smaller difference may be the network's delay. */
const tolerance = 1000;

/** Follows the server's clock. While the client is connected, it does so even if the user sets the device's. */
export class ServerClock {
  #ahead: number | undefined;
  /** The server's time at `performance.now()` 0, while connected. That clock may stand still during sleep, which ends a connection. */
  #origin: number | undefined;

  connected(ahead: number): void {
    this.#origin = Date.now() + ahead - performance.now();
  }

  disconnected(): void {
    this.#ahead = this.ahead;
    this.#origin = undefined;
  }

  /** How many milliseconds the server's clock is ahead of the device's. It is unknown before the first connection. */
  get ahead(): number | undefined {
    if (this.#origin === undefined) return this.#ahead;
    const ahead = Math.round(this.#origin + performance.now() - Date.now());
    return Math.abs(ahead) < tolerance ? 0 : ahead;
  }
}
