package host

import (
	"fmt"
	"testing"
	"time"

	"github.com/rookery-im/rookery/actors/host/internal/outbox"
	"github.com/rookery-im/rookery/internal/domain/limits"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
)

// Alice's message has a copy for a user in shard 2. The step enters the outbox in the same commit,
// is sent after that commit and applied once, and its row is deleted with the next batch.
func TestStepBetweenShards(t *testing.T) {
	w := newWorld(t)
	w.lead(1)
	w.tell("alice", sendTo(7, 1, "copy bob2 hello"))
	w.expect(``)
	w.settle()
	w.expect(`
		-- shard 1: committed append alice/1, out 2#1
		step 1>2 #1
		7 < sent 1 order 1
		-- shard 2: committed append bob2/1, in 1#1
		confirm 1>2 #1
	`)
	w.tell("alice", sendTo(7, 2, "copy carol the same shard"))
	w.settle()
	w.expect(`
		-- shard 1: committed append alice/2, out 1#1, trim 2#1-1
		step 1>1 #1
		7 < sent 2 order 2
		-- shard 1: committed append carol/1, in 1#1
		confirm 1>1 #1
	`)
	w.after(100*time.Millisecond + limits.BookkeepingDelay)
	w.expect(`-- shard 1: committed trim 1#1-1`)
	for _, s := range w.each() {
		if n := s.relay.outbox.Depth(); n != 0 {
			t.Errorf("shard %d: %d steps unconfirmed", s.cfg.Shard, n)
		}
	}
}

// Shard 1 crashes after its commit, before the step is delivered. Its successor finds the step in
// the rows. Then shard 2 crashes after applying it: the step arrives again, and is recognised as a
// duplicate.
func TestStepsSurviveCrashes(t *testing.T) {
	w := newWorld(t)
	w.lead(1)
	w.tell("alice", sendTo(7, 1, "copy bob2 one"))
	w.shards[1].commit()
	w.mail = nil // lost on the way
	w.shards[1].crash(2)
	w.expect(`
		-- shard 1: committed append alice/1, out 2#1
		step 1>2 #1
		7 < sent 1 order 1
		-- shard 1: crashes, leads term 2
		step 1>2 #1
	`)
	w.mail[0]()
	w.mail = nil
	w.shards[2].Flush()
	w.shards[2].commit()
	w.mail = nil // so is the confirmation
	w.shards[2].crash(3)
	w.expect(`
		-- shard 2: committed append bob2/1, in 1#1
		confirm 1>2 #1
		-- shard 2: crashes, leads term 3
	`)
	w.after(1200*time.Millisecond + limits.BookkeepingDelay)
	w.expect(`
		step 1>2 #1
		confirm 1>2 #1
		-- shard 1: committed trim 2#1-1
	`)
}

// A number assigned in a dropped batch is assigned again, because a gap would block the pair of
// shards permanently.
func TestDroppedStepsGiveTheirNumbersBack(t *testing.T) {
	w := newWorld(t)
	w.lead(1)
	w.tell("alice", sendTo(7, 1, "copy bob2 lost"))
	w.tell("alice", sendTo(7, 2, "copy bob2 lost too"))
	w.shards[1].drop()
	w.tell("alice", sendTo(7, 1, "copy bob2 hello"))
	w.settle()
	w.expect(`
		-- shard 1: dropped
		7 < refused 1 unavailable
		7 < refused 2 unavailable
		-- shard 1: committed append alice/1, out 2#1
		step 1>2 #1
		7 < sent 1 order 1
		-- shard 2: committed append bob2/1, in 1#1
		confirm 1>2 #1
	`)
}

// The same at the receiver: a step that it accepted in a dropped batch is accepted again.
func TestStepInADroppedBatchIsAcceptedAgain(t *testing.T) {
	w := newWorld(t)
	w.lead(1)
	w.tell("alice", sendTo(7, 1, "copy bob2 hello"))
	w.shards[1].commit()
	w.mail[0]()
	w.mail = nil
	w.shards[2].Flush()
	w.shards[2].drop()
	w.expect(`
		-- shard 1: committed append alice/1, out 2#1
		step 1>2 #1
		7 < sent 1 order 1
		-- shard 2: dropped
	`)
	w.after(1200*time.Millisecond + limits.BookkeepingDelay)
	w.expect(`
		step 1>2 #1
		-- shard 2: committed append bob2/1, in 1#1
		confirm 1>2 #1
		-- shard 1: committed trim 2#1-1
	`)
}

// When steps are lost in transit, the receiver requests the missing ones once, and applies nothing
// out of order.
func TestGapIsAskedForOnce(t *testing.T) {
	w := newWorld(t)
	w.lead(1)
	for i := range 3 {
		w.tell("alice", sendTo(7, uint32(i), fmt.Sprint("copy bob2 ", i)))
	}
	w.shards[1].commit()
	w.shards[1].Flush()
	w.shards[1].commit()
	w.mail = w.mail[1:]
	w.trace.Reset()
	w.settle()
	w.expect(`
		resend 1>2 from #1
		step 1>2 #1
		step 1>2 #2
		step 1>2 #3
		-- shard 2: committed append bob2/1, append bob2/2, append bob2/3, in 1#3
		confirm 1>2 #3
	`)
}

// Shard 2 is down. The outbox fills to its limit and then reports that it is full; only a window of
// it is in memory. When the shard returns, every step arrives in order.
func TestOutboxIsBounded(t *testing.T) {
	w := newWorld(t)
	w.shards[1].Lead(1)
	w.shards[1].term = 1
	s := w.shards[1]
	s.relay.outbox.Limit = 3 * outbox.WindowSteps
	for i := range 4 * outbox.WindowSteps {
		if err := s.Tell("alice", sendTo(7, uint32(i), fmt.Sprint("copy bob2 ", i))); err != nil {
			t.Fatal(err)
		}
		if i%100 == 0 {
			s.Flush()
			s.commit()
		}
	}
	w.settle()
	if got := s.relay.outbox.Depth(); got != 3*outbox.WindowSteps {
		t.Fatalf("%d steps in the outbox", got)
	}
	if got := len(s.relay.outbox.Pair(2).Window); got != outbox.WindowSteps {
		t.Fatalf("%d steps in memory", got)
	}
	w.trace.Reset()
	w.shards[2].term = 1
	w.shards[2].Lead(1)
	w.after(2*time.Second + limits.BookkeepingDelay)
	if got := s.relay.outbox.Depth(); got != 0 {
		t.Errorf("%d steps left", got)
	}
	core, err := w.load("bob2", w.shards[2].rowsOf("bob2"), nil)
	if err != nil {
		t.Fatal(err)
	}
	if got := core.(*fake).seq; got != 3*outbox.WindowSteps {
		t.Errorf("bob2 has %d messages, want %d", got, 3*outbox.WindowSteps)
	}
	for k := range s.store.rows {
		if len(k) > 9 && k[8] == 0 && k[9] == 'o' {
			t.Fatal("a row of the outbox is left")
		}
	}
}

// The outbox number of a step that cannot be encoded is not spent.
func TestUnencodableOutputTakesNothing(t *testing.T) {
	w := newWorld(t)
	w.lead(1)
	w.tell("alice", sendTo(7, 1, "copy bad\xff2 x"))
	w.tell("alice", &nodepb.Ask{Request: 1})
	w.settle()
	w.expect(`
		7 < refused 1 internal
		-- shard 1: read confirmed
		0 < answer 1
	`)
	if got := w.shards[1].relay.outbox.Pair(2).Given; got != 0 {
		t.Errorf("%d numbers were assigned", got)
	}
}

// A drain waits for the steps from before it and for no later one, and ends with the term.
func TestDrain(t *testing.T) {
	w := newWorld(t)
	w.lead(1)
	s := w.shards[1]
	send := func(n uint32) {
		w.tell("alice", sendTo(7, n, "copy bob2 hello"))
		s.commit()
	}
	send(1)
	check := s.Drain()
	waiting := fmt.Sprint(check())
	w.settle()
	send(2)
	taken := fmt.Sprint(check())
	w.lead(2)
	if deposed := fmt.Sprint(check()); waiting != "false true" || taken != "true true" || deposed != "false false" {
		t.Errorf("waiting: %s; taken: %s; deposed: %s", waiting, taken, deposed)
	}
}
