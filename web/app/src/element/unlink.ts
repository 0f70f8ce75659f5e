// Unlinks a device without the app, for a logout that the app cannot finish. It is part of the loader.
import type { Credentials } from "../../../client/src/index.js";

/** Does not wait, and outlasts the page. After a failure the device stays linked, and nobody has its tokens. */
export function unlink(server: string, { device, token, refreshToken }: Credentials): void {
  const remove = (bearer: string) => fetch(`${server}v1/devices/${device}`, { method: "DELETE", headers: { Authorization: `Bearer ${bearer}` }, keepalive: true });
  const attempt = async (): Promise<void> => {
    if ((await remove(token)).status !== 401) return;
    const renewal = await fetch(`${server}v1/tokens`, { method: "POST", headers: { "Content-Type": "application/json" }, body: JSON.stringify({ refreshToken }) });
    if (renewal.ok) await remove(((await renewal.json()) as Credentials).token);
  };
  attempt().catch(() => undefined);
}
