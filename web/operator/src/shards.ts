// Classifies shards and replicas for the map.

import type { RaftGroup } from "./api";

/** Worst first. */
export const shardStates = ["unavailable", "degraded", "moving", "healthy"] as const;
export const replicaStates = ["leader", "follower", "arriving", "leaving", "behind", "unreachable", "unknown"] as const;

type ShardState = (typeof shardStates)[number];
type ReplicaState = (typeof replicaStates)[number];

export interface Shard {
  number: number;
  state: ShardState;
  /** By node number. */
  replicas: Map<number, ReplicaState>;
}

/** As in cluster/status. */
const maxLag = 10_000;

/** `reachable` holds the numbers of the nodes that answer. */
export function classify(group: RaftGroup, reachable: Set<number>): Shard {
  const wanted = group.wanted ?? [];
  // Only a leader reports replicas, so without one the placement is all that is known.
  const replicas = new Map<number, ReplicaState>(wanted.map((node) => [node, group.leader ? "arriving" : "unknown"]));
  for (const { number, learner, active, lag } of group.replicas) {
    if (!wanted.includes(number)) replicas.set(number, "leaving");
    else if (number === group.leader) replicas.set(number, "leader");
    else if (!learner) replicas.set(number, active && lag <= maxLag ? "follower" : "behind");
  }
  for (const node of replicas.keys()) if (!reachable.has(node)) replicas.set(node, "unreachable");

  const has = (...states: ReplicaState[]): boolean => [...replicas.values()].some((state) => states.includes(state));
  const voters = group.replicas.filter((r) => !r.learner);
  // While a group swaps voters, it needs a majority of the old voters and of the new.
  const lists = [voters.filter((r) => !r.incoming), voters.filter((r) => !r.outgoing)];
  const hasMajority = lists.every((list) => list.filter((r) => reachable.has(r.number)).length * 2 > list.length);
  let state: ShardState = "healthy";
  // A leader that has lost its majority steps down only after some seconds.
  if (!group.leader || !hasMajority) state = "unavailable";
  else if (has("behind", "unreachable")) state = "degraded";
  else if (has("arriving", "leaving")) state = "moving";
  return { number: group.group, state, replicas };
}
