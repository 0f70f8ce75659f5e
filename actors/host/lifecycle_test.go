package host

import (
	"fmt"
	"testing"
	"time"

	protoactor "github.com/asynkron/protoactor-go/actor"

	"github.com/rookery-im/rookery/actors/actor"
	"github.com/rookery-im/rookery/actors/host/internal/presence"
	"github.com/rookery-im/rookery/internal/domain/limits"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
)

func (r *rig) counts() string {
	live := len(r.actors.slots) - 1 - len(r.actors.vacant)
	return fmt.Sprintf("%d live, %d rows, %d attachments, %d timers", live, r.actors.records.Used, r.actors.records.Attachments, r.actors.wheel.Armed)
}

func (r *rig) is(want string) {
	r.world.t.Helper()
	if got := r.counts(); got != want {
		r.world.t.Errorf("shard %d has %s, want %s", r.cfg.Shard, got, want)
	}
}

// Bob is attached and goes idle, so only his row remains. A message reactivates him with his
// attachment, and his stream continues where it was. Carol is not attached, so nothing of hers
// remains.
func TestHibernation(t *testing.T) {
	w := newWorld(t)
	w.lead(1)
	s := w.shards[1]
	w.tell("bob", attachTo("bob", 20))
	w.tell("bob", sendTo(7, 1, "one"))
	w.tell("carol", sendTo(7, 2, "one"))
	w.settle()
	w.trace.Reset()
	s.is("2 live, 2 rows, 0 attachments, 2 timers")
	w.after(DefaultIdle * 2 / 3)
	w.tell("bob", &nodepb.Ask{Request: 1})
	w.after(DefaultIdle * 2 / 3)
	s.is("1 live, 1 rows, 0 attachments, 1 timers")
	w.after(DefaultIdle / 2)
	s.is("0 live, 1 rows, 1 attachments, 0 timers")
	if n := registered(w.system); n != 0 {
		t.Errorf("%d actors are registered with protoactor", n)
	}
	w.trace.Reset()
	w.tell("bob", sendTo(7, 3, "two"))
	w.settle()
	w.expect(`
		-- shard 1: committed append bob/2
		20 < push 2 after 1 "two"
		7 < sent 3 order 2
	`)
	w.tell("bob", &nodepb.Detach{Origin: origin(20)})
	w.after(2 * time.Minute)
	s.is("0 live, 0 rows, 0 attachments, 0 timers")
}

// registered counts the actors that protoactor knows.
func registered(y *System) int {
	n := 0
	for _, m := range y.system.ProcessRegistry.LocalPIDs.LocalPIDs {
		for item := range m.IterBuffered() {
			if _, ok := item.Val.(*protoactor.ActorProcess); ok {
				n++
			}
		}
	}
	return n
}

// An actor does not hibernate while one of its batches is in flight, because the store that it
// would be reloaded from does not have that batch yet.
func TestNoHibernationAheadOfTheStore(t *testing.T) {
	w := newWorld(t)
	w.lead(1)
	s := w.shards[1]
	w.tell("bob", sendTo(7, 1, "one")) // in flight for two minutes
	for range 1200 {
		w.now += 100
		s.Tick()
	}
	s.is("1 live, 1 rows, 0 attachments, 1 timers")
	w.tell("bob", sendTo(7, 2, "two"))
	w.settle()
	w.expect(`
		-- shard 1: committed append bob/1
		7 < sent 1 order 1
		-- shard 1: committed append bob/2
		7 < sent 2 order 2
	`)
}

// Short TTLs are honoured by a live actor, by a hibernated one, and by one that has not been
// activated since the node restarted.
func TestDeadlines(t *testing.T) {
	w := newWorld(t)
	w.lead(1)
	s := w.shards[1]
	w.tell("ann", sendTo(7, 1, "ttl 10s"))
	w.tell("bob", sendTo(7, 2, "ttl 5m"))
	w.tell("cid", sendTo(7, 3, "ttl 10m"))
	w.tell("dan", sendTo(7, 4, "ttl 720h"))
	w.settle()
	w.trace.Reset()
	w.after(11 * time.Second)
	w.expect(`-- shard 1: committed delete ann/[1]`)
	w.after(2 * time.Minute)
	s.is("0 live, 2 rows, 0 attachments, 2 timers") // bob and cid; dan's is for a sweep
	w.after(3 * time.Minute)
	w.expect(`-- shard 1: committed delete bob/[1]`)

	s.crash(2)
	s.is("0 live, 0 rows, 0 attachments, 0 timers")
	for range 10 {
		s.Sweep(2)
	}
	s.is("0 live, 1 rows, 0 attachments, 1 timers")
	w.trace.Reset()
	w.after(6 * time.Minute)
	w.expect(`-- shard 1: committed delete cid/[1]`)

	s.crash(3)
	w.now += 721 * 3_600_000 // the node was off
	s.Sweep(1000)
	w.trace.Reset()
	w.after(time.Second)
	w.expect(`-- shard 1: committed delete dan/[1]`)
}

// An untrusted clock expires nothing, and is not polled in a busy loop.
func TestUntrustedClockExpiresNothing(t *testing.T) {
	w := newWorld(t)
	w.lead(1)
	s := w.shards[1]
	trusted := false
	s.cfg.Expiry = func() uint64 {
		if trusted {
			return w.now
		}
		return 0
	}
	w.tell("ann", sendTo(7, 1, "ttl 10s"))
	w.settle()
	w.trace.Reset()
	w.after(3 * time.Minute)
	w.expect(``)
	trusted = true
	w.after(2 * time.Second)
	w.expect(`-- shard 1: committed delete ann/[1]`)
}

// A step panics in Bob's actor while one of his batches is in flight. His earlier output remains
// valid. The actor is reloaded only once the store has that batch, and its inputs wait in order
// until then. His sessions attach again.
func TestPanicRehydratesFromTheStore(t *testing.T) {
	w := newWorld(t)
	w.lead(1)
	w.tell("bob", attachTo("bob", 20))
	w.settle()
	w.tell("bob", &nodepb.Watch{Origin: origin(30)})
	w.settle()
	w.trace.Reset()
	w.tell("bob", sendTo(7, 1, "one")) // in flight
	w.tell("bob", sendTo(7, 2, "two")) // in the open batch
	w.tell("bob", sendTo(7, 3, "panic"))
	w.tell("bob", sendTo(7, 4, "four"))
	w.tell("bob", sendTo(7, 5, "five"))
	w.expect(`
		7 < refused 3 internal
		20 lost bob
		30 < presence of bob: online false
	`)
	w.settle()
	w.expect(`
		-- shard 1: committed append bob/1
		20 < push 1 after 0 "one"
		7 < sent 1 order 1
		-- shard 1: committed append bob/2
		20 < push 2 after 1 "two"
		7 < sent 2 order 2
		-- shard 1: committed append bob/3, append bob/4
		7 < sent 4 order 3
		7 < sent 5 order 4
	`)
}

// The batch in flight is dropped while the actor waits. The actor is reloaded from the store, and
// its queued inputs are not lost with the batch.
func TestPanicThenDrop(t *testing.T) {
	w := newWorld(t)
	w.lead(1)
	w.tell("bob", sendTo(7, 1, "one"))
	w.tell("bob", sendTo(7, 2, "panic"))
	w.tell("bob", sendTo(7, 3, "three"))
	w.shards[1].drop()
	w.settle()
	w.expect(`
		7 < refused 2 internal
		-- shard 1: dropped
		7 < refused 1 unavailable
		-- shard 1: committed append bob/1
		7 < sent 3 order 1
	`)
}

// Three restarts, then the actor is quarantined. It loads well, so its first trial ends that.
func TestPanicTooOften(t *testing.T) {
	w := newWorld(t)
	w.lead(1)
	for i := range 4 {
		w.tell("bob", sendTo(7, uint32(i), "panic"))
	}
	w.shards[1].is("0 live, 0 rows, 0 attachments, 0 timers")
	if n := registered(w.system); n != 0 {
		t.Errorf("%d actors are registered with protoactor", n)
	}
	w.after(limits.FirstTrial)
	w.tell("bob", sendTo(7, 9, "hello"))
	w.settle()
	w.expect(`
		7 < refused 0 internal
		7 < refused 1 internal
		7 < refused 2 internal
		-- shard 1: read confirmed
		7 < refused 3 unavailable
		-- shard 1: committed append bob/1
		7 < sent 9 order 1
	`)
}

// While an actor that is to be stopped waits for its batch, it accepts no input.
func TestStoppingActorRefusesInput(t *testing.T) {
	w := newWorld(t)
	w.lead(1)
	w.tell("bob", sendTo(7, 1, "one"))
	w.shards[1].quarantine.recordOf("bob").recent = []uint64{w.now, w.now, w.now}
	w.tell("bob", sendTo(7, 2, "panic"))
	w.tell("bob", sendTo(7, 3, "three"))
	w.settle()
	w.expect(`
		-- shard 1: committed append bob/1
		7 < sent 1 order 1
		-- shard 1: read confirmed
		7 < refused 2 unavailable
		7 < refused 3 unavailable
	`)
	w.shards[1].is("0 live, 0 rows, 0 attachments, 0 timers")
}

// An input sent to an actor from within its own step is handled next.
func TestTellFromWithinAStep(t *testing.T) {
	w := newWorld(t)
	w.lead(1)
	w.tell("bob", sendTo(7, 1, "self"))
	w.settle()
	w.expect(`
		-- shard 1: committed append bob/1, append bob/2
		7 < sent 1 order 1
		7 < sent 2 order 2
	`)
}

// The queue of an actor that waits for its restart is bounded, but a Detach is never refused.
func TestRestartQueueIsBounded(t *testing.T) {
	w := newWorld(t)
	w.lead(1)
	s := w.shards[1]
	w.tell("bob", sendTo(7, 0, "one"))
	w.tell("bob", sendTo(7, 0, "panic"))
	taken := 0
	for s.Tell("bob", sendTo(7, 1, "x")) == nil {
		taken++
	}
	if taken != limits.ActorQueue {
		t.Errorf("%d messages wait, want %d", taken, limits.ActorQueue)
	}
	if err := s.Tell("bob", &nodepb.Detach{Origin: origin(20)}); err != nil {
		t.Error(err)
	}
}

// If Raft refuses a proposal, the batch is kept and waits. Once it is accepted the responses come,
// and whatever was piggybacked on it is included again.
func TestRefusedProposalIsHeld(t *testing.T) {
	w := newWorld(t)
	w.lead(1)
	w.tell("alice", sendTo(7, 1, "copy bob2 hello"))
	w.settle()
	w.trace.Reset()
	s := w.shards[1]
	s.refuses = true
	w.tell("alice", sendTo(7, 2, "two"))
	w.tell("alice", sendTo(7, 3, "three"))
	w.settle()
	w.expect(``)
	s.refuses = false
	w.settle()
	w.expect(`
		-- shard 1: committed append alice/2, append alice/3, trim 2#1-1
		7 < sent 2 order 2
		7 < sent 3 order 3
	`)
}

// Many different names are tried in turn: idle actors are evicted.
func TestLiveActorsAreBounded(t *testing.T) {
	w := newWorld(t)
	w.lead(1)
	s := w.shards[1]
	s.cfg.Live = func() int { return 10 }
	for i := range 100 {
		w.tell(fmt.Sprint("nobody", i, "x"), &nodepb.Ask{Request: 1})
		w.settle()
	}
	if n := len(s.actors.slots) - 1 - len(s.actors.vacant); n > 11 {
		t.Errorf("%d actors are live, want at most 10", n)
	}
}

// The open batch is bounded while one is in flight.
func TestOpenBatchIsBounded(t *testing.T) {
	w := newWorld(t)
	w.lead(1)
	w.tell("bob", sendTo(7, 0, "one"))
	taken := 0
	for ; taken <= 2*limits.BatchMutations; taken++ {
		if w.shards[1].Tell("bob", sendTo(7, 1, "x")) != nil {
			break
		}
	}
	if taken > limits.BatchMutations || taken == 0 {
		t.Errorf("%d taken into a batch of %d", taken, limits.BatchMutations)
	}
	w.settle()
	w.trace.Reset()
	w.tell("bob", &nodepb.Ask{Request: 1})
	w.settle()
	w.expect("-- shard 1: read confirmed\n0 < answer 1")
}

// Every entry that is pushed reaches its session once the batch is committed.
func TestEveryPushIsDelivered(t *testing.T) {
	w := newWorld(t)
	w.lead(1)
	w.tell("bob", attachTo("bob", 20))
	w.settle()
	w.trace.Reset()
	want := ""
	for i := range 20 {
		w.tell("bob", sendTo(7, uint32(i), "x"))
		w.settle()
		want += fmt.Sprintf("-- shard 1: committed append bob/%d\n20 < push %d after %d \"x\"\n7 < sent %d order %d\n", i+1, i+1, i, i, i+1)
	}
	w.expect(want)
}

// A watcher is notified once the batch is released. A watcher that has lost permission is notified
// of that.
func TestPresence(t *testing.T) {
	w := newWorld(t)
	w.lead(1)
	w.tell("bob", &nodepb.Watch{Origin: origin(30)})
	w.tell("bob", &nodepb.Watch{Origin: origin(31)})
	w.settle()
	w.trace.Reset()
	w.tell("bob", attachTo("bob", 20))
	w.expect(``)
	w.settle()
	w.expect(`
		-- shard 1: read confirmed
		20 < attached, session 1.1, last 0
		30 < presence of bob: online true
		31 < presence of bob: online true
	`)
	s := w.shards[1]
	s.presence.Hide("bob", "user of 30")
	s.announce("bob", false, 0)
	w.expect(`31 < presence of bob: online false`)
	// A rewatch must not revive a watch that has ended.
	s.batches.perform(&pending{actor: "bob", effect: actor.Rewatch{}})
	w.trace.Reset()
	s.batches.perform(&pending{actor: "bob", effect: actor.DropWatch{Conn: 30}})
	s.batches.perform(&pending{actor: "bob", effect: actor.DropWatch{Conn: 31}})
	w.settle()
	w.trace.Reset()
	if s.presence.Len() != 0 {
		t.Error("watchers are left")
	}
	if s.presence.Add("bob", presence.Watcher{Conn: 1}, 1); s.presence.Add("bob", presence.Watcher{Conn: 2}, 1) {
		t.Error("more watchers than the limit")
	}
}

// While a shard accepts no new input, watches still end when their connections do, and a watch that
// was hidden for a rewatch does not stay hidden.
func TestWatchesWhileBusy(t *testing.T) {
	w := newWorld(t)
	w.lead(1)
	w.tell("bob", &nodepb.Watch{Origin: origin(30)})
	w.tell("bob", &nodepb.Watch{Origin: origin(31)})
	w.settle()
	s := w.shards[1]
	s.refuses = true
	for !s.batches.open.full() {
		w.tell("carol", &nodepb.Ask{Request: 1})
	}
	w.trace.Reset()
	w.tell("bob", &nodepb.Unwatch{Origin: origin(30)})
	w.tell("bob", &nodepb.Watch{Origin: origin(32)})
	s.rewatch("bob", "")
	w.expect("bob: " + ErrBusy.Error())
	s.refuses = false
	w.settle()
	w.trace.Reset()
	s.announce("bob", true, 0)
	w.expect(`31 < presence of bob: online true`)
}

// Correcting a clock that was a day ahead does not delay hibernation by that day.
func TestClockSetBackDoesNotDelayHibernation(t *testing.T) {
	w := newWorld(t)
	w.lead(1)
	s := w.shards[1]
	const day = 24 * 3_600_000
	w.now += day
	s.Tick()
	w.tell("bob", sendTo(7, 1, "one"))
	w.settle()
	s.is("1 live, 1 rows, 0 attachments, 1 timers")
	w.now -= day
	w.after(3 * time.Minute)
	if live := len(s.actors.slots) - 1 - len(s.actors.vacant); live != 0 {
		t.Errorf("%d actors are still live", live)
	}
}
