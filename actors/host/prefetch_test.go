package host

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/rookery-im/rookery/actors/actor"
	"github.com/rookery-im/rookery/actors/group"
	"github.com/rookery-im/rookery/internal/domain/limits"
	"github.com/rookery-im/rookery/persistence/mailbox"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
)

// unreadable is a Store that fails the test if the loop reads it.
type unreadable struct {
	mailbox.Writer
	Reader
}

// gate is a Cache that asks before each read.
type gate struct {
	rows  Reader
	allow func(key []byte, scan bool) bool
}

var errUncached = errors.New("not in the cache")

func (gate) Has([]byte) bool { return true }
func (gate) Forget([]byte)   {}

func (g gate) Get(key []byte) ([]byte, bool, error) {
	if !g.allow(key, false) {
		return nil, false, errUncached
	}
	return g.rows.Get(key)
}

func (g gate) Scan(prefix, from []byte, fn func(key, value []byte) bool) error {
	if !g.allow(slices.Concat(prefix, from), true) {
		return errUncached
	}
	return g.rows.Scan(prefix, from, fn)
}

// useCache gives a shard a cache, and makes any other read on the loop an error.
func (w *world) useCache(cfg *Config, has func(key []byte, scan bool) bool) {
	store := w.shards[cfg.Shard].store
	cfg.Cache = gate{store, has}
	cfg.Store = unreadable{store, gate{store, func(key []byte, _ bool) bool {
		w.t.Errorf("the loop reads the store at %q", key)
		return true
	}}}
}

// missEvery gives all shards, also after a crash, a cache that lacks every nth row.
func (w *world) missEvery(n int) {
	before, reads := w.adjust, 0
	w.adjust = func(cfg *Config) {
		if before != nil {
			before(cfg)
		}
		w.useCache(cfg, func([]byte, bool) bool { reads++; return reads%n != 0 })
	}
	for _, r := range w.each() {
		w.adjust(&r.cfg)
	}
}

// fillingLoader notes what its workers read.
type fillingLoader struct {
	shardLoader
	known map[string]bool
}

func (l fillingLoader) Read(prefix []byte, keep bool, work func(Reader), done func()) {
	note := func(key []byte, scan bool) bool { l.known[fmt.Sprint(string(key), scan)] = keep; return true }
	l.shardLoader.Read(prefix, keep, func(r Reader) { work(gate{r, note}) }, done)
}

// coolDown gives the shards empty caches, which keep what is read or written from now on.
func (w *world) coolDown() {
	w.loadOffTheLoop()
	for _, r := range w.each() {
		stored, known := maps.Clone(r.store.rows), map[string]bool{}
		r.cfg.Loader = fillingLoader{shardLoader{w.loader, r.store}, known}
		w.useCache(&r.cfg, func(key []byte, scan bool) bool {
			return known[fmt.Sprint(string(key), scan)] || !scan && !bytes.Equal(stored[string(key)], r.store.rows[string(key)])
		})
	}
}

func newColdTalk(t *testing.T) *talk {
	w := newTalk(t)
	w.after(2 * DefaultIdle)
	w.coolDown()
	w.trace.Reset()
	return w
}

func (w *talk) sendFrom(sender string, tag uint32) {
	w.tell("bob2", &nodepb.Send{Origin: &nodepb.Origin{User: sender, Conn: 30, Device: 1}, Tag: tag, Id: fmt.Appendf(nil, "%16d", tag)})
}

func (w *talk) mustTrace(parts ...string) {
	w.t.Helper()
	rest := w.trace.String()
	for _, part := range parts {
		var found bool
		if _, rest, found = strings.Cut(rest, part); !found {
			w.t.Fatalf("%q is missing or out of order in:\n%s", part, &w.trace)
		}
	}
}

// Neither a sleeping nor an active user reads the disk on the loop, and inputs keep their order
// while one of them waits.
func TestMessagesReadNothingOnTheLoop(t *testing.T) {
	w := newColdTalk(t)
	w.tell("alice", &nodepb.Typing{Origin: &nodepb.Origin{User: "carol"}})
	w.sendFrom("carol", 101)
	w.settle()
	w.sendFrom("dan", 102)
	w.sendFrom("carol", 103)
	w.send()
	w.ack(w.bob, 5)
	w.after(200 * time.Millisecond)
	w.mustTrace("30 < sent 101", "30 < sent 102", "30 < sent 103", "10 < sent 2 ", "10 < push")

	w.after(2 * DefaultIdle)
	if w.sendFrom("dan", 104); len(w.loader.reads) > 0 {
		t.Error("a user whose rows are cached waits for a worker")
	}
}

// A popular user takes many senders while it waits for rows, and reads theirs together. But the
// queue has a bound.
func TestQueueOfAnActorThatWaitsForRows(t *testing.T) {
	w := newColdTalk(t)
	w.send()
	for tag := range uint32(2 * limits.ActorQueue) {
		w.sendFrom(fmt.Sprint("sender", tag%20), 1+tag)
	}
	large := &nodepb.Send{Origin: w.bob, Payload: make([]byte, limits.BatchBytes)}
	if err := w.shards[2].Tell("bob2", large); !errors.Is(err, ErrBusy) {
		t.Errorf("a send beyond the bound: %v", err)
	}
	reads := 0
	for w.loader.finish(0) {
		reads++
	}
	if w.settle(); reads != 2 {
		t.Errorf("%d reads, want one for the first sender and one for the rest", reads)
	}
	w.mustTrace("30 < sent 1 ", fmt.Sprintf("30 < sent %d ", 2*limits.ActorQueue))
}

// A group's pushes cannot be refused, and keep coming while a member's read hangs.
func TestPushesBeyondTheQueueBecomeOneWake(t *testing.T) {
	w := newColdTalk(t)
	w.send()
	w.sendFrom("carol", 1)
	for range limits.ActorQueue + 2*limits.BatchMutations {
		for _, id := range []string{"g_a", "g_b"} {
			if err := w.shards[2].Tell("bob2", group.Push{Group: id}); err != nil {
				t.Fatal(err)
			}
		}
	}
	waiting := w.shards[2].actors.find("bob2").inputs.waiting
	if most := limits.ActorQueue + limits.BatchMutations + 2; len(waiting) > most {
		t.Errorf("%d inputs wait, want %d at most", len(waiting), most)
	}
	for _, id := range []string{"g_a", "g_b"} {
		if !slices.Contains(waiting, actor.Input(group.Wake{Group: id})) {
			t.Errorf("the member will not catch up with %s", id)
		}
	}
}

// An actor that waits for rows may be ahead of a batch that is dropped meanwhile.
func TestDroppedBatchStopsAnActorThatWaitsForRows(t *testing.T) {
	w := newColdTalk(t)
	w.sendFrom("carol", 101)
	w.loader.finish(0)
	w.shards[2].Flush()
	w.sendFrom("dan", 102)
	w.shards[2].drop()
	w.sendFrom("carol", 103)
	w.settle()
	w.mustTrace("30 < refused 101", "30 < refused 102", "30 < sent 103 order 1")
}

// The time of a deferred ack may run out while its actor waits for rows.
func TestDeferredAckOutlastsTheWaitForRows(t *testing.T) {
	w := newColdTalk(t)
	w.send()
	w.ack(w.bob, 2)
	w.mail = nil // the early receipt is lost
	w.sendFrom("carol", 101)
	w.shards[2].acks.applyOverdue(w.now + uint64(limits.AckDeferral.Milliseconds()))
	w.after(200 * time.Millisecond)
	w.mustTrace("10 < push")
}

// The same holds for a group: for a member who is connected, one who is notified, and one who
// returns later.
func TestGroupMessagesReadNothingOnTheLoop(t *testing.T) {
	c := newPushChat(t)
	c.ann.connect()
	sleep := func() {
		c.after(2 * DefaultIdle)
		c.coolDown()
	}
	for range 3 {
		sleep()
		c.must(c.cat.send("hello"))
		c.rest()
		c.ann.ack()
	}
	sleep()
	job := &nodepb.GetPush{Job: c.jobs[len(c.jobs)-1]}
	if badge := c.ask("bob2", &nodepb.Ask{Body: &nodepb.Ask_GetPush{GetPush: job}}).GetPush().GetBadge(); badge != 3 {
		t.Errorf("the badge is %d", badge)
	}
	sleep()
	c.cat.connect()
	c.bob.connect()
	c.rest()
	c.bob.ack()
	c.after(5 * time.Second)
	if got := c.cat.receipt.GetDelivered(); got != 4 {
		t.Errorf("delivered up to %d; Ann has %v, Bob %v", got, c.ann.shown, c.bob.shown)
	}
}

// The timer tells the core the time, so that a worker reads a backlog that begins to expire.
func TestExpiryReadsTheBacklogOffTheLoop(t *testing.T) {
	for _, active := range []bool{false, true} {
		w := newTalk(t)
		w.tell("bob2", &nodepb.Detach{Origin: w.bob})
		const ttl = 5 * DefaultIdle
		for tag := range uint32(40) {
			w.tell("bob2", &nodepb.Send{Origin: &nodepb.Origin{User: "carol", Conn: 30, Device: 1}, Id: fmt.Appendf(nil, "%16d", tag), Ttl: uint64(ttl.Milliseconds())})
		}
		w.after(ttl - 5*time.Second)
		w.coolDown()
		if active {
			w.sendFrom("carol", 101)
		}
		w.after(10 * time.Second)
		if _, ok, _ := w.shards[2].rowsOf("bob2").Get(byte(mailbox.Entry), mailbox.U64(2)); ok {
			t.Errorf("active %v: the first entry has not expired", active)
		}
	}
}

// echoing is a core whose gateway reacts to a relayed step.
type echoing struct {
	actor.Core
	actor.Prefetcher
	react func()
}

func (e echoing) Step(ctx actor.Context, in actor.Input) actor.Output {
	if _, ok := in.(actor.Relayed); ok {
		e.react()
	}
	return e.Core.Step(ctx, in)
}

// A step that has run counts as taken, even if an input that came meanwhile must wait for rows.
func TestStepIsTakenThoughTheNextInputWaits(t *testing.T) {
	w := newColdTalk(t)
	w.send()
	a := w.shards[2].actors.find("bob2")
	a.core = echoing{a.core, a.core.(actor.Prefetcher), func() { w.sendFrom("carol", 101) }}
	if err := w.shards[2].TakeStep(7, 1, copyTo("bob2", "x")); err != nil || a.state != loading {
		t.Errorf("the actor is in state %d, and the step's error is %v", a.state, err)
	}
}

// An actor still has its session while the Detach waits for rows.
func TestEvictionWaitsForTheDetach(t *testing.T) {
	w := newColdTalk(t)
	s := w.shards[2]
	s.EvictSessions(func(uint64) bool { return true })
	if s.Tick(); s.SessionsEvicted() {
		t.Error("eviction is complete before the actor has loaded")
	}
	if w.after(time.Second); !s.SessionsEvicted() {
		t.Error("eviction does not end")
	}
}
