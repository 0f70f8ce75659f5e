package host

import (
	"fmt"
	"log/slog"
	"runtime"
	"testing"
	"time"
	"weak"

	protoactor "github.com/asynkron/protoactor-go/actor"

	"github.com/rookery-im/rookery/actors/user"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
)

// Actors of nonexistent users are evicted early. Otherwise each made-up name would hold memory for
// DefaultIdle.
func TestEmptyActorsLeaveEarly(t *testing.T) {
	w := newWorld(t)
	w.lead(1)
	w.tell("bob", &nodepb.Ask{Request: 1})
	w.tell("nobody", &nodepb.Ask{Request: 2})
	w.tell("nobody-else", &nodepb.Ask{Request: 3})
	w.settle()
	s := w.shards[1]
	s.is("3 live, 3 rows, 0 attachments, 3 timers")
	w.after(700 * time.Millisecond)
	w.tell("nobody", &nodepb.Ask{Request: 4})
	w.after(900 * time.Millisecond)
	s.is("2 live, 2 rows, 0 attachments, 2 timers")
	w.after(time.Second)
	s.is("1 live, 1 rows, 0 attachments, 1 timers")
}

// An actor that only had a brief input hibernates early, however many there are. An actor that is
// exchanging messages stays, even if its last input was a brief one.
func TestBriefInputsHibernateEarly(t *testing.T) {
	w := newWorld(t)
	w.lead(1)
	w.tell("ann", &nodepb.Attach{Origin: &nodepb.Origin{Conn: 1, User: "ann", Device: 1}})
	w.tell("ann", &nodepb.Pull{Origin: &nodepb.Origin{Conn: 1, User: "ann", Device: 1}})
	w.tell("ben", &nodepb.Ask{Request: 1, Body: &nodepb.Ask_GetProfile{GetProfile: &nodepb.GetProfile{}}})
	w.tell("bob", sendTo(7, 1, "one"))
	w.tell("bob", &nodepb.Detach{Origin: &nodepb.Origin{Conn: 7, User: "bob", Device: 1}})
	w.settle()
	s := w.shards[1]
	s.is("3 live, 3 rows, 0 attachments, 3 timers")
	w.after(900 * time.Millisecond)
	s.is("3 live, 3 rows, 0 attachments, 3 timers")
	w.after(300 * time.Millisecond)
	s.is("1 live, 2 rows, 1 attachments, 1 timers")
	w.after(DefaultIdle - 2*time.Second)
	s.is("1 live, 2 rows, 1 attachments, 1 timers")
	w.after(2 * time.Second)
	s.is("0 live, 1 rows, 1 attachments, 0 timers")
}

// The single-bucket registry keeps its earlier entries, including the library's own.
func TestOneBucket(t *testing.T) {
	y := NewSystem()
	defer y.Close()
	r := y.system.ProcessRegistry
	if n := len(r.LocalPIDs.LocalPIDs); n != 1 {
		t.Fatalf("%d buckets", n)
	}
	fresh := protoactor.NewActorSystem(protoactor.WithLoggerFactory(func(*protoactor.ActorSystem) *slog.Logger { return slog.New(slog.DiscardHandler) }))
	defer fresh.Shutdown()
	n := 0
	for _, bucket := range fresh.ProcessRegistry.LocalPIDs.LocalPIDs {
		for _, id := range bucket.Keys() {
			n++
			if _, ok := r.GetLocal(id); !ok {
				t.Errorf("%s is lost", id)
			}
		}
	}
	if n == 0 {
		t.Error("the library registers nothing by itself any more: oneBucket need not carry it over")
	}
}

// After many actors have stopped, the registry still has the remaining ones and has released the
// memory of the others.
func TestRegistryIsRenewed(t *testing.T) {
	w := newWorld(t)
	w.lead(1)
	first := w.system.system.ProcessRegistry.LocalPIDs.LocalPIDs[0]
	for i := range shrinkEvery {
		w.tell(fmt.Sprint("nobody", i), &nodepb.Ask{Request: 1})
	}
	w.settle()
	w.after(900 * time.Millisecond)
	w.tell("bob", sendTo(7, 1, "one"))
	w.settle()
	w.after(2 * time.Second)
	w.shards[1].is("1 live, 1 rows, 0 attachments, 1 timers")
	if first[0] == w.system.system.ProcessRegistry.LocalPIDs.LocalPIDs[0][0] {
		t.Error("the registry still uses its oversized maps")
	}
	if n := registered(w.system); n != 1 {
		t.Errorf("%d actors are registered with protoactor", n)
	}
	w.trace.Reset()
	w.tell("bob", sendTo(7, 2, "two"))
	w.settle()
	w.expect(`
		-- shard 1: committed append bob/2
		7 < sent 2 order 2
	`)
}

// Only the row of a hibernated actor remains, even if that actor ran the most recent step.
func TestHibernationFreesTheCore(t *testing.T) {
	w := newTalk(t)
	w.send()
	s := w.shards[shardOf(w.bob.GetUser())]
	state := weak.Make(s.actors.slots[1].core.(*user.State))
	w.after(2 * time.Minute)
	if s.actors.slots[1] != nil {
		t.Fatal("the actor did not hibernate")
	}
	runtime.GC()
	if state.Value() != nil {
		t.Error("the core is still referenced")
	}
}
