package slowsend

import (
	"cmp"
	"maps"
	"slices"
	"time"
)

// Leg is the part of a send's path that runs through one shard. It contains the waits that the shard's replicas reported.
type Leg struct {
	Shard  uint32
	Leader uint16 // the current leader as far as the gateway knows, or 0
	Waits  []Wait // with their times converted to the gateway's clock
	// Unanswered are the replicas that have not reported their waits.
	Unanswered []uint16
}

// Explanation breaks down the latency of a send.
type Explanation struct {
	Times map[Part]time.Duration // the parts add up to the send's latency
	Cause Part                   // the longest part

	// Shard, Leader and Peers say where the longest single delay occurred, among the delays whose part is Cause.
	Shard  uint32
	Leader uint16
	Peers  Peers // the nodes that were waited for; none for a delay on the gateway
}

// delay is one interval of a send's latency.
type delay struct {
	Wait
	took time.Duration
}

// A request to an actor waits for the batch in flight, and then for its own batch. No other batch in that
// period can have delayed the request. A REST send makes up to three requests to the sender's actor.
const (
	batchesOfRequest = 2
	senderRequests   = 3
)

// Explain splits the latency of a send into its parts. The sender's leg is empty unless Send.From is set.
func Explain(s Send, sender, recipient Leg) Explanation {
	forwarded := cmp.Or(s.Forwarded, s.Ended)
	onGateway := Wait{Part: Hook, Shard: recipient.Shard, Node: recipient.Leader}
	all := []delay{{onGateway, s.Hook}}
	if before := forwarded.Sub(s.Began) - s.Hook; s.From == "" {
		onGateway.Part = Queue
		all = append(all, delay{onGateway, before})
	} else {
		all = append(all, sender.split(s, s.Began, forwarded, before, senderRequests*batchesOfRequest)...)
	}
	all = append(all, recipient.split(s, forwarded, s.Ended, s.Ended.Sub(forwarded), batchesOfRequest)...)

	e := Explanation{Times: map[Part]time.Duration{}}
	for _, d := range all {
		e.Times[d.Part] += d.took
	}
	e.Cause = slices.MaxFunc(Parts, func(a, b Part) int { return cmp.Compare(e.Times[a], e.Times[b]) })

	all = slices.DeleteFunc(all, func(d delay) bool { return d.Part != e.Cause })
	longest := slices.MaxFunc(all, func(a, b delay) int { return cmp.Compare(a.took, b.took) })
	e.Shard, e.Leader, e.Peers = longest.Shard, longest.Node, longest.Peers
	return e
}

// split divides the time that a send spent on this leg, between from and to, among the leg's
// waits. Time that no wait explains counts as queueing in front of the leader.
func (l Leg) split(s Send, from, to time.Time, spent time.Duration, batches int) (all []delay) {
	for _, d := range l.delays(from, to, batches) {
		if d.Shard = l.Shard; d.Part != Replication {
			d.Peers = Peers{d.Node}
		}
		d.took = min(d.took, spent)
		spent -= d.took
		all = append(all, d)
	}

	// Blame the current leader for the remaining time, unless a failover may have made that node the leader only after the
	// delay.
	rest := delay{Wait{Part: Queue, Shard: l.Shard, Node: l.Leader}, spent}
	if mayBeNew := s.Retried || len(l.Unanswered) > 0; !mayBeNew || slices.Contains(l.Unanswered, l.Leader) {
		rest.Peers = Peers{l.Leader}
	}
	return append(all, rest)
}

// delays returns the actor's loads, the waits of the slowest batches, and the stalls of the loop.
func (l Leg) delays(from, to time.Time, batches int) []delay {
	type batch struct {
		node   uint16
		number uint64
	}
	var loads, stalls []delay
	for _, w := range l.Waits {
		if d := (delay{w, w.within(from, to)}); w.Part == Load {
			loads = append(loads, d)
		} else if w.Part == Queue {
			stalls = append(stalls, d)
		}
	}

	byBatch := map[batch][]delay{}
	for _, w := range l.Waits {
		if w.Part != Sync && w.Part != Replication {
			continue
		}
		d := delay{w, w.within(from, to)}
		for _, load := range loads { // a send is in no batch while its actor is loading
			d.took -= w.within(later(from, load.Began), earlier(to, load.Ended))
		}
		if key := (batch{w.Node, w.Batch}); d.took > 0 {
			byBatch[key] = append(byBatch[key], d)
		}
	}
	slowest := slices.SortedFunc(maps.Values(byBatch), func(a, b []delay) int { return cmp.Compare(sum(b), sum(a)) })
	return slices.Concat(loads, slices.Concat(slowest[:min(batches, len(slowest))]...), stalls)
}

// within returns how much of the wait lies between two times.
func (w Wait) within(from, to time.Time) time.Duration {
	return max(0, earlier(to, w.Ended).Sub(later(from, w.Began)))
}

func earlier(a, b time.Time) time.Time { return slices.MinFunc([]time.Time{a, b}, time.Time.Compare) }
func later(a, b time.Time) time.Time   { return slices.MaxFunc([]time.Time{a, b}, time.Time.Compare) }

func sum(delays []delay) (total time.Duration) {
	for _, d := range delays {
		total += d.took
	}
	return total
}
