import type { Member, Status } from "./api";
import { classify } from "./shards";

/** The kinds of problem that can make a node refuse requests while every shard has a leader. docs/reference/status.md lists all kinds. */
const refusingKinds = [
  "admission", "before-send", "disk", "issuer-keys", "log", "media-disk", "media-store", "missing-file", "overload", "quarantine", "registration",
  "sick-cpu", "sick-disk", "sick-network",
];

type Facts = Pick<Status, "groups"> & { members: Pick<Member, "number" | "answers" | "problems">[] };

/** Says what the cluster's state means for users, which is an operator's first question. */
export function describeService(summary: string, { groups, members }: Facts): string {
  const reachable = new Set(members.filter((m) => m.answers).map((m) => m.number));
  const unavailable = groups.filter((g) => classify(g, reachable).state === "unavailable");
  const unavailableShards = unavailable.filter((g) => g.group !== 0).length;
  if (summary.startsWith("UNAVAILABLE")) {
    const isPartial = unavailableShards > 0 && unavailableShards < groups.length - 1;
    return isPartial ? "Some users are not served." : "Users are not served.";
  }

  const mayRefuse = members.some(({ problems = [] }) => problems.some((p) => refusingKinds.includes(p.kind)));
  return mayRefuse || unavailable.length > 0 ? "Users are served, but some requests may fail." : "Users are served.";
}
