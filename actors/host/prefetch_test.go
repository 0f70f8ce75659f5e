package host

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"strings"
	"testing"
	"time"

	"github.com/rookery-im/rookery/actors/actor"
	"github.com/rookery-im/rookery/internal/feature"
	"github.com/rookery-im/rookery/internal/limits"
	"github.com/rookery-im/rookery/persistence/mailbox"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
)

// coldDisk is the Cache and the Loader of a shard whose rows were all on disk at one moment.
type coldDisk struct {
	*rig
	stored map[string][]byte
	known  map[string]bool
	miss   func(read string) error
}

// coolDown empties the caches, and makes each read of the disk on the loop an error.
func (w *world) coolDown() {
	w.loadOffTheLoop()
	for _, r := range w.each() {
		d := coldDisk{r, maps.Clone(r.store.rows), map[string]bool{}, func(read string) error {
			w.t.Errorf("shard %d read the disk on the loop: %s", r.cfg.Shard, read)
			return nil
		}}
		r.cfg.Cache, r.cfg.Loader = d, d
	}
}

func (d coldDisk) need(read string) error {
	if d.known[read] {
		return nil
	}
	return d.miss(read)
}

func (d coldDisk) Get(key []byte) ([]byte, bool, error) {
	if bytes.Equal(d.stored[string(key)], d.store.rows[string(key)]) {
		if err := d.need(fmt.Sprintf("get %q", key)); err != nil {
			return nil, false, err
		}
	}
	return d.store.Get(key)
}

func (d coldDisk) Scan(prefix, from []byte, fn func(key, value []byte) bool) error {
	if err := d.need(fmt.Sprintf("scan %q from %q", prefix, from)); err != nil {
		return err
	}
	return d.store.Scan(prefix, from, fn)
}

func (d coldDisk) Memory() Reader {
	d.miss = errors.New
	return d
}

func (coldDisk) Has([]byte) bool { return true }
func (coldDisk) Forget([]byte)   {}

func (d coldDisk) Read(_ []byte, work func(Reader), done func()) bool {
	d.miss = func(read string) error {
		d.known[read] = strings.HasPrefix(read, "get") || strings.HasSuffix(read, `from ""`)
		return nil
	}
	d.world.loader.reads = append(d.world.loader.reads, func() { work(d); done() })
	return true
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

// A slow disk must not make a busy user refuse messages.
func TestFullQueueEndsTheWaitForRows(t *testing.T) {
	w := newColdTalk(t)
	w.send()
	w.shards[2].actors.find("bob2").rows.reader = w.shards[2].store
	for tag := range uint32(limits.ActorQueue + 1) {
		w.sendFrom("carol", 1+tag)
	}
	w.settle()
	w.mustTrace("30 < sent 1 order 1", fmt.Sprintf("30 < sent %d order %[1]d", limits.ActorQueue+1))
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
	w.shards[2].acks.applyOverdue(w.now + uint64(limits.AckDelay.Milliseconds()))
	w.after(200 * time.Millisecond)
	w.mustTrace("10 < push")
}

// The same holds for a group: for a member who is connected, one who is notified, and one who
// returns later.
func TestGroupMessagesReadNothingOnTheLoop(t *testing.T) {
	c := newPushChat(t)
	c.level = feature.Newest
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
		w.level = feature.Newest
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
