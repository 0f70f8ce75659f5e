package host

import (
	"errors"
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/rookery-im/rookery/actors/actor"
	"github.com/rookery-im/rookery/actors/host/internal/fifo"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// slowLoader holds each read until the test finishes it.
type slowLoader struct {
	limit int
	reads []func()
}

// shardLoader is the Loader of one shard's store.
type shardLoader struct {
	*slowLoader
	store *memory
}

func (l *slowLoader) Busy() bool { return len(l.reads) >= l.limit }

func (l shardLoader) Read(_ []byte, _ bool, work func(Reader), done func()) {
	rows := &memory{rows: maps.Clone(l.store.rows), broken: l.store.broken}
	l.reads = append(l.reads, func() { work(rows); done() })
}

// finish completes the i-th oldest read, and reports whether there was one.
func (l *slowLoader) finish(i int) bool {
	if l == nil || i >= len(l.reads) {
		return false
	}
	read := l.reads[i]
	l.reads = slices.Delete(l.reads, i, i+1)
	read()
	return true
}

func (w *world) loadOffTheLoop() *slowLoader {
	w.loader = &slowLoader{limit: 100}
	for _, r := range w.each() {
		r.cfg.Loader = shardLoader{w.loader, r.store}
	}
	return w.loader
}

func copyTo(id, text string) *storepb.Step {
	return &storepb.Step{To: id, Body: &storepb.Step_Copy{Copy: &storepb.Message{Payload: []byte(text)}}}
}

// Inputs keep their order while the actor loads, and other actors do not wait.
func TestInputsWaitForTheLoad(t *testing.T) {
	w := newWorld(t)
	loader := w.loadOffTheLoop()
	w.lead(1)
	w.tell("alice", sendTo(7, 1, "x"))
	w.settle()
	w.trace.Reset()

	w.tell("bob", sendTo(8, 1, "x"))
	w.tell("bob", sendTo(8, 2, "x"))
	w.tell("alice", sendTo(7, 2, "x"))
	w.shards[1].commit()
	w.expect(`
		-- shard 1: committed append alice/2
		7 < sent 2 order 2
	`)
	if len(loader.reads) != 1 {
		t.Fatalf("%d reads for one actor", len(loader.reads))
	}
	w.settle()
	w.expect(`
		-- shard 1: committed append bob/1, append bob/2
		8 < sent 1 order 1
		8 < sent 2 order 2
	`)
}

// A step for a hibernated actor must not wait for its source to repeat it, and a
// step whose actor loads first must not overtake it.
func TestStepsWaitForTheLoadInOrder(t *testing.T) {
	w := newWorld(t)
	loader := w.loadOffTheLoop()
	w.lead(1)
	s := w.shards[2]
	for _, n := range []uint64{1, 2, 1, 2} { // repeats are ignored
		if err := s.TakeStep(1, n, copyTo([]string{"", "bob2", "eve2"}[n], "x")); err != nil {
			t.Fatal(err)
		}
	}
	loader.finish(1)
	if s.Pending() {
		t.Fatal("step 2 was taken before step 1")
	}
	w.after(100 * time.Millisecond)
	w.expect(`
		-- shard 2: committed append bob2/1, append eve2/1, in 1#2
		confirm 1>2 #2
	`)
}

// An early receipt that was dropped would arrive a second later, through the outbox.
func TestEarlyReceiptWaitsForTheLoad(t *testing.T) {
	w := newWorld(t)
	w.loadOffTheLoop()
	w.lead(1)
	w.shards[2].TakePosted(1, copyTo("bob2", "x"))
	w.after(100 * time.Millisecond)
	w.expect(`
		-- shard 2: committed append bob2/1
	`)
}

// Rows read in one term may be stale in the next.
func TestLoadFromAnEarlierTermIsIgnored(t *testing.T) {
	w := newWorld(t)
	loader := w.loadOffTheLoop()
	w.lead(1)
	w.tell("bob", sendTo(7, 1, "x"))
	w.shards[1].lose()
	w.expect(`
		-- shard 1: leads no longer
		7 < refused 1 unavailable
		all left shard 1
	`)
	w.shards[1].term = 2
	w.shards[1].Lead(2)
	w.tell("bob", attachTo("bob", 9))
	stale := fifo.Shift(&loader.reads)
	w.after(time.Minute) // Bob hibernates
	stale()
	w.trace.Reset()
	w.tell("bob", sendTo(7, 2, "x"))
	w.settle()
	w.expect(`
		-- shard 1: committed append bob/1
		9 < push 1 after 0 "x"
		7 < sent 2 order 1
	`)
}

// An attachment that is made after the pass went by would stay for the whole term.
func TestEvictionWaitsForTheLoad(t *testing.T) {
	w := newWorld(t)
	w.loadOffTheLoop()
	w.lead(1)
	s := w.shards[1]
	w.tell("bob", attachTo("bob", 9))
	s.EvictSessions(func(uint64) bool { return true })
	if s.Tick(); s.SessionsEvicted() {
		t.Error("eviction is complete before the Attach has run")
	}
	w.after(time.Minute)
	s.is("0 live, 0 rows, 0 attachments, 0 timers")
}

// A worker's failure must be handled as if the loop had loaded the actor.
func TestLoadFailsOnAWorker(t *testing.T) {
	w := newWorld(t)
	w.loadOffTheLoop()
	w.lead(1)
	load := w.load
	w.load = func(string, actor.Rows, []actor.Attachment) (actor.Core, error) { panic("a bug") }
	w.tell("bob", sendTo(7, 1, "x"))
	w.settle()
	w.expect("-- shard 1: read confirmed\n7 < refused 1 unavailable")

	w.load, w.shards[1].store.broken = load, errors.New("input/output error")
	w.tell("eve", sendTo(7, 2, "x"))
	w.settle()
	w.expect(`FAIL host: shard 1: read the rows of "eve": input/output error`)
}
