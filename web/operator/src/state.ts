// Polls the node, and keeps what the page shows.

import { batch, signal } from "@preact/signals";
import { get, type Overview, type Result } from "./api";
import { sampleOf, type Sample } from "./samples";

const historyMs = 15 * 60_000;

/** The last answer. It stays while the node does not answer. */
export const overview = signal<Overview & { time: number }>();
/** Why the last request failed, if it did. */
export const failure = signal<string>();
export const samples = signal<Sample[]>([]);

/** Each request costs the nodes' event loops time for every shard, so a large cluster is asked less often. */
function pauseMs(): number {
  return (overview.value?.status.shards ?? 0) > 256 ? 5000 : 1000;
}

/** No node reports a shard while its leader hands over. So a new outage is shown only if three answers in a row have one. */
async function read(): Promise<Result<Overview>> {
  const isOutage = (o?: Overview) => o?.summary.startsWith("UNAVAILABLE");
  for (let answers = 1; ; answers++) {
    const result = await get<Overview>("v1/overview");
    if (answers === 3 || !isOutage(result.value) || isOutage(overview.value)) return result;
    await new Promise((resolve) => setTimeout(resolve, 200));
  }
}

export async function poll(): Promise<void> {
  const { value, error } = await read();
  const time = Date.now();
  const sample = sampleOf(time, failure.value ? [] : (overview.value?.status.members ?? []), value?.status.members ?? []);
  batch(() => {
    // One empty sample marks an outage. More would push out the history that led to it.
    if (value || !failure.value) samples.value = [...samples.value.filter((s) => s.time > time - historyMs && s.time < time), sample];
    if (value) overview.value = { ...value, time };
    failure.value = error;
  });
  setTimeout(() => void poll(), pauseMs());
}
