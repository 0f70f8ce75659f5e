// The history's times are the server's, so what is compared with them must not depend on the device's clock.
let ahead = (): number => 0;

/** Sets the source of how many milliseconds the server's clock is ahead. */
export function followClock(source: () => number): void {
  ahead = source;
}

/** The server's time at a time of the device, or now. */
export function serverTime(local = Date.now()): number {
  return local + ahead();
}
