// Turns the nodes' counters into rates and percentiles of the whole cluster.

import type { Member } from "./api";

const counters = ["sent", "delivered", "errors", "requests"] as const;

export type Figure = (typeof counters)[number] | "sessions" | "p50" | "p99";

/** A figure that is not known is absent, and leaves a gap in its chart. */
export type Sample = { time: number } & Partial<Record<Figure, number>>;

type Reading = Pick<Member, "node" | "traffic">;

/** Compares two readings node by node, so that a node that restarts, joins or returns causes no spike. */
export function sampleOf(time: number, before: Reading[], after: Reading[]): Sample {
  const sample: Sample = { time };
  const earlier = new Map(before.map(({ node, traffic }) => [node, traffic]));
  const buckets: Bucket[] = [];
  for (const { node, traffic: now } of after) {
    if (!now) continue;
    sample.sessions = (sample.sessions ?? 0) + now.sessions;
    const then = earlier.get(node);
    if (then?.startedAt !== now.startedAt || then.uptimeSeconds >= now.uptimeSeconds) continue;
    for (const name of counters) sample[name] = (sample[name] ?? 0) + (now[name] - then[name]) / (now.uptimeSeconds - then.uptimeSeconds);
    const added = (i: number): number => (now.latencyCounts[i] ?? 0) - (then.latencyCounts[i] ?? 0);
    for (const i of now.latencyCounts.keys()) {
      const from = now.latencyBounds[i - 1] ?? 0;
      const to = now.latencyBounds[i] ?? from; // the last bucket has no upper bound
      let bucket = buckets.find((b) => b.from === from && b.to === to);
      if (!bucket) buckets.push((bucket = { from, to, count: 0 }));
      bucket.count += added(i) - added(i - 1);
    }
  }
  buckets.sort((a, b) => a.to - b.to);
  return { ...sample, p50: quantile(0.5, buckets), p99: quantile(0.99, buckets) };
}

interface Bucket {
  from: number;
  to: number;
  count: number;
}

/** Interpolates within a bucket, as Prometheus does. */
function quantile(q: number, buckets: Bucket[]): number | undefined {
  let rank = q * buckets.reduce((sum, { count }) => sum + count, 0);
  for (const { from, to, count } of buckets) {
    if (count > 0 && rank <= count) return from + ((to - from) * rank) / count;
    rank -= count;
  }
  return undefined;
}
