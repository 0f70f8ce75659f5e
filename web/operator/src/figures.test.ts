// An operator acts on these figures, so the cases that a browser test cannot time are checked here.

import assert from "node:assert/strict";
import { test } from "node:test";
import type { Traffic } from "./api";
import { formatUntrusted } from "./format";
import { sampleOf } from "./samples";
import { describeService } from "./service";
import { classify } from "./shards";
import { describeWarnings } from "./warnings";

function reading(node: string, traffic: Partial<Traffic>) {
  const zero = { startedAt: "first", uptimeSeconds: 0, sessions: 1, sent: 0, delivered: 0, errors: 0, requests: 0, latencyBounds: [1, 2], latencyCounts: [0, 0, 0] };
  return { node, traffic: { ...zero, ...traffic } };
}

test("rates add up over nodes, and percentiles come from their merged histograms", () => {
  const { sessions, sent, p50, p99 } = sampleOf(
    0,
    [reading("a", { sent: 7, latencyCounts: [7, 7, 7] }), reading("b", {})],
    [reading("a", { uptimeSeconds: 2, sent: 37, latencyCounts: [17, 37, 37] }), reading("b", { uptimeSeconds: 1, sent: 30, latencyCounts: [0, 20, 30] })],
  );
  assert.deepEqual({ sessions, sent, p50, p99 }, { sessions: 2, sent: 45, p50: 1.5, p99: 2 });
});

test("a node that restarted or returned adds no rate", () => {
  const { sessions, sent, p50 } = sampleOf(
    0,
    [reading("a", { sent: 900 }), { node: "b" }],
    [reading("a", { startedAt: "second", uptimeSeconds: 5 }), reading("b", { uptimeSeconds: 5, sent: 5000 })],
  );
  assert.deepEqual([sessions, sent, p50], [2, undefined, undefined]);
});

test("a shard's state follows from its replicas and its placement", () => {
  const replicas = [1, 2, 3].map((number) => ({ number, learner: false, active: true, lag: 0 }));
  const swapping = [replicas[0], replicas[1], { ...replicas[2], outgoing: true }, { ...replicas[2], number: 4, incoming: true }];
  for (const [change, reachable, want] of [
    [{}, [1, 2, 3], "healthy: leader,follower,follower"],
    [{ wanted: [1, 2, 4] }, [1, 2, 3, 4], "moving: leader,follower,arriving,leaving"],
    [{}, [1, 2], "degraded: leader,follower,unreachable"],
    [{}, [1], "unavailable: leader,unreachable,unreachable"],
    [{ wanted: [1, 2, 4], replicas: swapping }, [1, 2], "degraded: leader,follower,unreachable,unreachable"],
    [{ wanted: [1, 2, 4], replicas: swapping }, [1, 4], "unavailable: leader,unreachable,follower,unreachable"],
    [{ leader: 0, replicas: [] }, [1, 2], "unavailable: unknown,unknown,unreachable"],
  ] as const) {
    const shard = classify(Object.assign({ group: 1, leader: 1, wanted: [1, 2, 3], replicas }, change), new Set(reachable));
    assert.equal(`${shard.state}: ${[...shard.replicas.values()].join()}`, want);
  }
});

test("the banner says whether users are served", () => {
  const replicas = [{ number: 1, learner: false, active: true, lag: 0 }];
  for (const [summary, leaders, kind, want] of [
    ["DEGRADED", [1, 1, 1], "backup", "Users are served."],
    ["DEGRADED", [1, 1, 1], "overload", "Users are served, but some requests may fail."],
    ["DEGRADED", [0, 1, 1], "backup", "Users are served, but some requests may fail."],
    ["UNAVAILABLE", [1, 1, 0], "not-ready", "Some users are not served."],
    ["UNAVAILABLE", [1, 0, 0], "not-ready", "Users are not served."],
    ["UNAVAILABLE", [1, 1, 1], "drained", "Users are not served."],
  ] as const) {
    const groups = leaders.map((leader, group) => ({ group, leader, wanted: [1], replicas }));
    assert.equal(describeService(summary, { groups, members: [{ number: 1, answers: true, problems: [{ kind }] }] }), want);
  }
});

test("a warning is shown once, with the nodes that report it", () => {
  const [open, short] = [{ cause: "it is open", next: "Lock it." }, { cause: "history is 6m", next: "Write mo." }];
  assert.deepEqual(
    describeWarnings([{ number: 1, warnings: [open, short] }, { number: 2 }, { number: 3, warnings: [open] }]),
    ["Each of the nodes 1, 3: it is open. Lock it.", "Node 1: history is 6m. Write mo."],
  );
});

test("a client's name cannot hide or reverse text", () => {
  assert.equal(formatUntrusted("<b>démo 日本</b>/1"), "<b>démo 日本</b>/1");
  assert.equal(formatUntrusted('a\u202eb\x1b\n"\u{e0001}'), String.raw`"a\u202eb\x1b\n\"\U000e0001"`);
});
