package host

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/rookery-im/rookery/internal/domain/limits"
	"github.com/rookery-im/rookery/internal/domain/observe"
)

// traceUser returns a function that checks the events since its last call. Each must name its message.
func (w *world) traceUser(user string) (expect func(want ...string)) {
	tracer := &observe.Tracer{}
	for _, r := range w.each() {
		r.cfg.Tracer = tracer
	}
	trace, _ := tracer.Start(user)

	return func(want ...string) {
		w.t.Helper()
		var got []string
		for _, e := range trace.Take() {
			got = append(got, strings.TrimSpace(fmt.Sprintf("%s %s>%s at %s %s", e.What, e.From, e.To, e.User, e.Reason)))
			if e.ID == "" {
				w.t.Errorf("no id in %+v", e)
			}
		}
		if !slices.Equal(got, want) {
			w.t.Errorf("traced %q, want %q", got, want)
		}
	}
}

// A trace must not call a message accepted whose batch is then lost.
func TestTraceShowsOnlyWhatIsDurable(t *testing.T) {
	c := newChat(t, 100)
	ann := c.team("ann1", "bob2")[0]
	c.must(c.ask("bob2", ann.message("loads the conversation", 0)))
	c.rest()
	expect := c.traceUser("bob2")

	message := ann.message("hello", 0)
	c.start("bob2", message)
	c.shards[2].Flush()
	c.shards[2].drop()
	c.rest()
	expect()

	c.must(c.ask("bob2", message))
	c.must(c.ask("bob2", message))
	expect("accepted ann1>bob2 at ann1", "stored ann1>bob2 at bob2", "duplicate ann1>bob2 at ann1")
}

// Expiry and the quota delete silently, and long after the send, when only a row has the id.
func TestTraceNamesWhatAMailboxDiscards(t *testing.T) {
	c := newChat(t, limits.SenderShare) // one entry for each sender
	ann, bob := c.register("ann1"), c.register("bob2")
	c.link("bob2") // it never acks
	c.must(c.ask("bob2", ann.message("brief", time.Minute)))
	expect := c.traceUser("bob2")
	c.jump(time.Hour)
	expect("discarded ann1>bob2 at bob2 expired")

	c.must(c.ask("bob2", ann.message("first", 0)))
	bob.connect()
	c.rest()
	bob.ack()
	c.after(2 * limits.AckDeferral)
	expect("accepted ann1>bob2 at ann1", "stored ann1>bob2 at bob2", "acked ann1>bob2 at bob2")

	c.must(c.ask("bob2", ann.message("second", 0)))
	expect("discarded ann1>bob2 at bob2 quota", "accepted ann1>bob2 at ann1", "stored ann1>bob2 at bob2")
}

func (r *rig) inspect(id string, rows int) (found observe.Actor) {
	r.Inspect(id, observe.Size{Rows: rows, Bytes: 1 << 20}, func(a observe.Actor) { found = a })
	r.world.settle()
	return found
}

// Looking at an actor must not wake it, nor read all of a large one.
func TestInspectLeavesAnActorAsleep(t *testing.T) {
	c := newChat(t, 100)
	ann, bob := c.register("ann1"), c.register("bob2")
	bob.connect()
	c.must(c.ask("bob2", ann.message("hello", 0)))
	r := c.shards[2]
	for _, state := range []string{observe.Active, observe.Hibernated, observe.Hibernated} {
		if a := r.inspect("bob2", 100); a.State != state || len(a.Sessions) != 1 || a.Entries.Rows != 1 || a.Size.More {
			t.Errorf("while %s: %+v", state, a)
		}
		if state == observe.Active {
			c.after(2 * DefaultIdle)
		}
	}
	if size := r.inspect("bob2", 2).Size; size.Rows != 2 || !size.More {
		t.Errorf("with a limit of two rows: %+v", size)
	}
}

// A quarantined actor is the one that an operator looks at, and its code cannot help with that.
func TestInspectAndTraceAQuarantinedActor(t *testing.T) {
	w := quarantineWorld(t)
	r := w.shards[2]
	r.cfg.Tracer = &observe.Tracer{}
	trace, _ := r.cfg.Tracer.Start("bob2")
	w.bugs["bob2"] = "load"
	w.tell("alice", sendTo(7, 1, "copy bob2 x"))
	w.after(300 * time.Millisecond)

	if events := trace.Take(); len(events) != 1 || events[0].What != observe.Parked || events[0].Reason != "quarantined: copy" {
		t.Errorf("traced %+v", events)
	}
	if a := r.inspect("bob2", 100); a.State != observe.Quarantined || a.LastFault.Parked != 1 || len(r.InspectQuarantine()) != 1 {
		t.Errorf("shown as %+v", a)
	}

	r.store.broken = errors.New("input/output error")
	if a := r.inspect("bob2", 100); a.ReadError == "" || w.failed != nil {
		t.Errorf("with a failing disk: %+v; failure of the node: %v", a, w.failed)
	}
}
