// Package route connects sessions, actors and shards, on one node or across nodes.
//
// A [Router] carries requests from sessions to actors, deliveries back, and
// messages between shards. Within a node that is a plain call, or a queue if the node
// has several loops (see [Hub]). Everything else is
// batched into one peer message per node, kind and round of the loop. The
// [Directory] is the pure part that tracks which node leads each shard.
//
// # Finding the leader
//
// The directory learns from local replicas, from heartbeats, and from hints in
// rejections. Each node announces its leaderships every 300 ms, and at once when it
// gains one. A node that does not lead a shard rejects its requests and names the
// leader it knows, which corrects a stale entry.
//
//	leader unconfirmed for 1.5 s    suspect: requests to its users, and their sessions' sends, are refused locally
//	leader has stepped down         requests wait up to 3 s, unless this node is in a minority
//	leader unconfirmed for 10 s     unreachable: its users' sessions close with 1013
//	leader's process has exited     its shards have no leader, without any wait
//	higher term                     sessions attach again at the new leader, which first asks for a list of them (rollcall.go)
//	one link down for 6 s           the nodes at its ends ask that others lead (links.go)
//	a node is sick                  it leads nothing until it has been healthy for 30 s (sickness.go)
//	gateway silent for 15 s         its attachments are evicted; it resyncs if it returns
//	this node paused for 10 s       it closes its sessions before it reads queued input
//
// An unlinked device cannot keep sending through a node that has missed a change of leader
// (lease.go), or whose sends were delayed by a silence of 1.5 s (epoch.go).
//
// # Outcomes of a request
//
// A request is definitely refused if the leader rejects it, the link is full, or no
// leader is known. If the cause is a change of leader, the refusal says so, and the
// session or the REST request tries again.
//
// The outcome is unknown if the leader's process ended, the link lost the request,
// or the leader changed and no response came within half a second. A session then
// repeats its sends, and a REST request fails as outcome unknown. The router itself
// never repeats a client's request.
//
// The end of an attachment, a watch or a parked request is kept until the link
// accepts it, because nothing else would repeat it. A Detach that only repeats a
// cursor is not kept: it is idempotent, and its session manager retries it.
//
// # Deliveries
//
// Links preserve order, so a device sees the same stream as on one node. Deliveries
// that do not fit into a link are dropped, and the gateway is told to resync: its
// sessions attach again and pull from the last entry that they wrote.
//
// # Why a deposed leader is harmless
//
// A leader that was paused does not know at first that it was replaced. It accepts
// requests, and its actors compute responses. But:
//
//   - Effects wait for their batch to commit, or for a ReadIndex. Both need a
//     majority, which knows a higher term. So nothing is accepted, acked or answered.
//     (A session's empty first page relies on the confirmation of its Attach.)
//   - A response sent before the pause was committed or confirmed in its term, so
//     it is true. `sent`, refusals and "cursor is durable" answer requests that went
//     to that leader only, and are passed on however late they arrive.
//   - Everything else concerns attachments and watches, which end with the term.
//     Each delivery names its shard and term, and a gateway that knows a higher term
//     drops it. This includes typing, presence and signals.
//   - A gateway that does not know the new leader yet may still pass those on. They
//     promise nothing, and 1.5 s later that gateway refuses requests.
//   - Messages between shards need no fence. They are sent once durable and carry
//     numbers that the receiver checks, so they stay true under any leader.
//
// # Restarts
//
// A restarted node has a higher incarnation, which every request batch, delivery
// batch and heartbeat states. A batch from or for an earlier incarnation is dropped
// whole. Connection ids contain the incarnation, so none is used twice. A leader
// evicts the previous incarnation's connections gradually, and drops deliveries to
// them meanwhile.
//
// An id holds the incarnation only modulo [Incarnations]. Until a leader has evicted
// an incarnation, it exchanges nothing with a later one whose ids look the same.
package route
