// The history's times are the server's, so what is compared with them must not depend on the device's clock.
export let serverTime = (local = Date.now()): number => local;

/** Takes the model's clock, once there is one. */
export function followClock(clock: typeof serverTime): void {
  serverTime = clock;
}
