package slowsend

import (
	"fmt"
	"testing"
	"time"

	"github.com/rookery-im/rookery/internal/domain/limits"
)

func at(ms int) time.Time { return time.UnixMilli(1e12 + int64(ms)) }

func wait(part Part, batch uint64, from, to int, peers ...uint16) Wait {
	w := Wait{Part: part, Shard: 7, Batch: batch, Began: at(from), Ended: at(to), Node: 2}
	copy(w.Peers[:], peers)
	return w
}

// A leader's waits explain a send's latency only to the extent that they can have delayed that send.
func TestExplain(t *testing.T) {
	plain := Send{Began: at(0), Forwarded: at(0), Ended: at(1000)}
	leg := func(waits ...Wait) Leg { return Leg{Shard: 7, Leader: 2, Waits: waits} }
	var busyShard []Wait
	for i := range 20 {
		busyShard = append(busyShard, wait(Replication, uint64(i), 50*i, 50*i+50, 3))
	}

	for name, c := range map[string]struct {
		send              Send
		sender, recipient Leg
		want              string // cause, times, shard, peers
	}{
		"waits are cut to the send": {plain, Leg{}, leg(wait(Sync, 1, -5000, 300), wait(Replication, 1, 300, 4000, 3, 4)),
			"replication map[hook:0s queue:0s replication:700ms sync:300ms] 7 [3 4 0 0]"},
		"a slow link to a busy shard": {plain, Leg{}, leg(busyShard...),
			"queue map[hook:0s queue:900ms replication:100ms] 7 [2 0 0 0]"},
		"others' batches while the actor loads": {plain, Leg{}, leg(wait(Load, 0, 0, 800), wait(Sync, 1, 0, 900)),
			"load map[hook:0s load:800ms queue:100ms sync:100ms] 7 [2 0 0 0]"},
		"a sync while the hook decides": {Send{Began: at(0), Forwarded: at(900), Ended: at(1000), Hook: 900 * time.Millisecond}, Leg{}, leg(wait(Sync, 1, 0, 900)),
			"hook map[hook:900ms queue:100ms] 7 [0 0 0 0]"},
		"held by its session": {Send{Began: at(0), Forwarded: at(900), Ended: at(1000)}, Leg{}, leg(),
			"queue map[hook:0s queue:1s] 7 [0 0 0 0]"},
		"REST fails at the sender's shard": {Send{From: "ann", Began: at(0), Ended: at(1000)}, Leg{Shard: 9, Waits: []Wait{wait(Load, 0, 0, 2000)}}, leg(),
			"load map[hook:0s load:1s queue:0s] 9 [2 0 0 0]"},
		"the leader hangs": {plain, Leg{}, Leg{Shard: 7, Leader: 2, Unanswered: []uint16{2}},
			"queue map[hook:0s queue:1s] 7 [2 0 0 0]"},
		"a new leader is not blamed": {plain, Leg{}, Leg{Shard: 7, Leader: 3, Unanswered: []uint16{2}},
			"queue map[hook:0s queue:1s] 7 [0 0 0 0]"},
	} {
		e := Explain(c.send, c.sender, c.recipient)
		if got := fmt.Sprintf("%s %v %d %v", e.Cause, e.Times, e.Shard, e.Peers); got != c.want {
			t.Errorf("%s:\n got %s\nwant %s", name, got, c.want)
		}
	}
}

// Even if many sends are slow, the recorder keeps only the slowest, and signals on the Noted channel only once.
func TestRecorderKeepsTheSlowest(t *testing.T) {
	r := NewRecorder()
	for _, ms := range []int{600, 900, 700} {
		r.Note(Send{Began: at(0), Ended: at(ms)})
	}
	<-r.Noted()
	if s, count := r.Take(); s.Took() != 900*time.Millisecond || count != 3 || len(r.Noted()) > 0 {
		t.Errorf("the slowest of %d took %v, with %d more signals", count, s.Took(), len(r.Noted()))
	}
}

// Short waits cost no allocation and are not kept. The number of long waits is bounded.
func TestRecorderIsBounded(t *testing.T) {
	r := NewRecorder()
	r.SetThreshold(time.Hour)
	batch := uint64(0)
	if n := testing.AllocsPerRun(100, func() {
		batch++
		r.BeginLoad(7, "bob")
		r.EndLoad(7, "bob")
		r.Extend(wait(Replication, batch, 0, 5), nil)
	}); n > 0 || len(r.past) > 0 {
		t.Errorf("short waits took %v allocations, and %d were kept", n, len(r.past))
	}

	r.SetThreshold(time.Second)
	for i := range 2 * limits.SlowWaits {
		r.Extend(wait(Sync, uint64(i), 0, 40), nil)
		r.Extend(wait(Sync, uint64(i), 40, 80), nil)
	}
	found := r.Waits(7, "bob", at(0), at(100))
	if len(found) != limits.SlowWaits+1 || found[0].Ended.Sub(found[0].Began) != 80*time.Millisecond {
		t.Errorf("%d waits are kept", len(found))
	}
}
