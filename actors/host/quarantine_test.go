package host

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/rookery-im/rookery/actors/actor"
	"github.com/rookery-im/rookery/internal/domain/limits"
	"github.com/rookery-im/rookery/persistence/mailbox"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
)

func quarantineWorld(t *testing.T) *world {
	w := newWorld(t)
	w.lead(1)
	return w
}

func (w *world) expectQuarantined(ids ...string) {
	w.t.Helper()
	var got []string
	for _, r := range w.each() {
		for _, f := range r.Quarantined() {
			got = append(got, f.Actor)
		}
	}
	if !slices.Equal(got, ids) || w.failed != nil {
		w.t.Fatalf("quarantined: %q, want %q; failure of the node: %v", got, ids, w.failed)
	}
}

func (w *world) expectTexts(id string, want ...string) {
	w.t.Helper()
	if got := (&chaos{world: w}).texts(id); !slices.Equal(got, want) {
		w.t.Fatalf("%s has %q, want %q", id, got, want)
	}
}

// Whichever way the host enters an actor's code, a fault there quarantines that actor alone, until the bug is fixed.
func TestEveryWayIntoAnActorIsGuarded(t *testing.T) {
	sweep := func(w *world) {
		w.shards[1].crash(2)
		for w.settle(); w.shards[1].Sweep(100); {
			w.settle()
		}
	}
	repeat := func(in actor.Input) func(*world) {
		return func(w *world) {
			for range restartsAllowed + 1 {
				w.tell("bob", in)
				w.after(50 * time.Millisecond)
			}
		}
	}
	for part, meet := range map[string]func(*world){
		"load": sweep, "deadline": sweep, "idle": sweep,
		"tick":        func(w *world) { w.after(11 * time.Second) },
		"step":        func(w *world) { w.tell("alice", sendTo(7, 1, "copy bob x")) },
		"query":       repeat(&nodepb.Pull{Origin: origin(9)}),
		"attachments": repeat(attachTo("bob", 9)),
	} {
		for _, onWorker := range []bool{false, true} {
			t.Run(fmt.Sprint(part, ", on a worker: ", onWorker), func(t *testing.T) {
				w := quarantineWorld(t)
				if onWorker {
					w.loadOffTheLoop()
					w.missEvery(1)
				}
				w.tell("bob", sendTo(7, 1, "ttl 10s"))
				w.settle()

				w.bugs["bob"] = part
				meet(w)
				w.after(100 * time.Millisecond)
				w.expectQuarantined("bob")
				if f, _ := w.shards[1].LastFault("bob"); !strings.HasPrefix(f.Cause, "panic at host/world_test.go:") || strings.Contains(f.Cause, "secret") {
					t.Errorf("the cause is %q", f.Cause)
				}

				w.trace.Reset()
				w.tell("bob", &nodepb.Ask{Request: 5})
				w.settle()
				w.expect("-- shard 1: read confirmed\n0 < answer 5: unavailable quarantined")
				w.tell("eve", sendTo(7, 2, "hello"))
				w.settle()
				w.expectTexts("eve", "hello")

				clear(w.bugs)
				w.after(5 * time.Second)
				w.expectQuarantined()
			})
		}
	}
}

// A core may make anything of a failed read. The node must stop all the same, and blame no actor.
func TestHiddenReadErrorStopsTheShard(t *testing.T) {
	w := quarantineWorld(t)
	w.tell("bob", sendTo(7, 1, "x"))
	w.settle()
	w.shards[1].store.broken = errors.New("input/output error")
	w.tell("bob", sendTo(7, 2, "panic"))
	if _, blamed := w.shards[1].LastFault("bob"); w.failed == nil || blamed {
		t.Errorf("failure: %v, actor blamed: %v", w.failed, blamed)
	}
}

// Steps for a quarantined actor let later steps pass, survive a restart, and arrive once and in order.
func TestParkedStepsArriveInOrder(t *testing.T) {
	w := quarantineWorld(t)
	w.bugs["bob2"] = "step"
	var texts []string
	for i := range 3 * limits.ParkedPage {
		texts = append(texts, fmt.Sprint(i))
		w.tell("alice", sendTo(7, 1, "copy bob2 "+texts[i]))
	}
	w.tell("alice", sendTo(7, 1, "copy eve2 behind"))
	w.after(300 * time.Millisecond)
	w.expectTexts("eve2", "behind")
	if f, _ := w.shards[2].LastFault("bob2"); f.Parked != len(texts) || w.shards[1].relay.outbox.Depth() != 0 {
		t.Fatalf("%+v, and %d steps in the outbox", f, w.shards[1].relay.outbox.Depth())
	}

	clear(w.bugs)
	w.shards[2].crash(2)
	for i := range 8 { // new steps must neither overtake, nor keep the trial from ending
		texts = append(texts, fmt.Sprint("late ", i))
		w.tell("alice", sendTo(7, 1, fmt.Sprint("copy bob2 late ", i)))
		w.after(50 * time.Millisecond)
	}
	w.expectQuarantined()
	w.after(time.Second)
	w.expectTexts("bob2", texts...)
	for key := range w.shards[2].store.rows {
		if _, id, kind, _, _ := mailbox.Split([]byte(key)); id == "" && (kind == mailbox.Parked || kind == mailbox.Quarantine) {
			t.Errorf("row %q is left", key)
		}
	}
}

// If Raft loses the batch in which an actor took its parked steps, it must take them again.
func TestLostBatchOfATrial(t *testing.T) {
	w := quarantineWorld(t)
	w.bugs["bob2"] = "step"
	w.tell("alice", sendTo(7, 1, "copy bob2 x"))
	w.after(300 * time.Millisecond)

	clear(w.bugs)
	w.now += 1000
	w.shards[2].Tick()
	w.shards[2].Flush()
	w.expectQuarantined()
	w.shards[2].drop()
	w.after(time.Second)
	w.expectTexts("bob2", "x")
}

// However many steps wait for an actor, it gets them all. Memory has only a few, even of those that arrive during its trial.
func TestNoParkedStepIsLost(t *testing.T) {
	for name, tc := range map[string]struct{ steps, size int }{"many": {70_000, 0}, "large": {140, 512 << 10}} {
		t.Run(name, func(t *testing.T) {
			w := quarantineWorld(t)
			w.loadOffTheLoop()
			r, given, counter := w.shards[2], 0, &countsSteps{t: t}
			give := func(steps int) {
				for range steps {
					given++
					if err := r.TakeStep(1, uint64(given), copyTo("bob2", fmt.Sprint(given, " ", strings.Repeat("x", tc.size)))); err != nil {
						t.Fatal(err)
					}
					if tc.size > 0 || given%500 == 1 {
						w.after(50 * time.Millisecond)
					}
				}
			}
			load := w.load
			w.load = func(string, actor.Rows, []actor.Attachment) (actor.Core, error) { return nil, errors.New("damaged") }
			give(tc.steps)
			w.after(5 * time.Second)

			w.load = func(id string, rows actor.Rows, att []actor.Attachment) (_ actor.Core, err error) {
				counter.Core, err = load(id, rows, att)
				return counter, err
			}
			r.crash(2)
			w.settle()
			give(tc.steps / 20)
			if trial, ok := r.quarantine.recordOf("bob2").phase.(*trial); !ok || len(trial.late) > limits.ParkedInMemory {
				t.Error("the trial has ended, or has too many steps in memory")
			}
			w.after(time.Minute)
			w.expectQuarantined()
			if counter.steps != given {
				t.Errorf("the actor got %d of %d steps", counter.steps, given)
			}
		})
	}
}

// countsSteps expects copies whose texts begin with 1, 2 and so on.
type countsSteps struct {
	actor.Core
	t     *testing.T
	steps int
}

func (c *countsSteps) Step(_ actor.Context, in actor.Input) actor.Output {
	if m, ok := in.(actor.Relayed); ok {
		c.steps++
		if number, _, _ := strings.Cut(string(m.Step.GetCopy().GetPayload()), " "); number != fmt.Sprint(c.steps) && !c.t.Failed() {
			c.t.Errorf("step %s arrives in place of %d", number, c.steps)
		}
	}
	return actor.Output{}
}

// Clients that retry must not make the host run broken code more often.
func TestTrialsBackOff(t *testing.T) {
	w := quarantineWorld(t)
	var seconds []uint64
	w.load = func(string, actor.Rows, []actor.Attachment) (actor.Core, error) {
		seconds = append(seconds, (w.now-start)/1000)
		return nil, errors.New("damaged")
	}
	for range 200 {
		w.tell("bob", sendTo(7, 1, "x"))
		w.after(time.Second)
	}
	if want := []uint64{0, 1, 3, 7, 15, 31, 63, 123, 183}; !slices.Equal(seconds, want) {
		t.Errorf("loaded at %v, want %v", seconds, want)
	}

	for i := range 2 * limits.FaultyActors {
		w.tell(fmt.Sprint(i, " invented"), &nodepb.Typing{})
	}
	if w.after(50 * time.Millisecond); len(w.shards[1].Quarantined()) != limits.FaultyActors {
		t.Errorf("the shard remembers %d actors", len(w.shards[1].Quarantined()))
	}
}

// Other users' sessions do not ask again, so their watches and feeds must go on when the quarantine ends.
func TestWatchesAndFeedsOutlastAQuarantine(t *testing.T) {
	w := quarantineWorld(t)
	w.bugs["bob"] = "load"
	w.tell("bob", &nodepb.Watch{Origin: origin(8)})
	w.tell("bob", &nodepb.FollowChannel{Conn: 6})
	w.settle()
	clear(w.bugs)
	w.after(limits.FirstTrial)
	w.tell("bob", attachTo("bob", 9))
	w.settle()
	w.expect(`
		-- shard 1: read confirmed
		8 < presence of bob: online false
		6 lost bob
		-- shard 1: read confirmed
		-- shard 1: read confirmed
		9 < attached, session 1.1, last 0
		8 < presence of bob: online true
	`)
}

// A row that has outgrown the store must not reach the log, where it would stop every replica at every start.
func TestOversizedRowFailsItsInput(t *testing.T) {
	w := quarantineWorld(t)
	w.tell("bob", sendTo(7, 1, strings.Repeat("x", limits.RowBytes)))
	w.settle()
	w.expect("7 < refused 1 internal")
}
