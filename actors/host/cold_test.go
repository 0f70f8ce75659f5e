package host

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/rookery-im/rookery/actors/actor"
	"github.com/rookery-im/rookery/internal/domain/limits"
	"github.com/rookery-im/rookery/persistence/mailbox"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// newColdScans has Bob attached as 9, with two entries. From then on no scan of shard 1 is cached.
func newColdScans(t *testing.T) (*world, *rig) {
	w := newWorld(t)
	w.loadOffTheLoop()
	w.lead(1)
	w.tell("bob", sendTo(7, 1, "x"))
	w.tell("bob", sendTo(7, 2, "x"))
	w.tell("bob", attachTo("bob", 9))
	w.settle()
	w.trace.Reset()
	w.useCache(&w.shards[1].cfg, func(_ []byte, scan bool) bool { return !scan })
	return w, w.shards[1]
}

// While a page is read its actor goes on, but the session gets nothing before the page.
func TestPushWaitsBehindAPage(t *testing.T) {
	w, s := newColdScans(t)
	w.tell("bob", &nodepb.Pull{Origin: origin(9)})
	s.commit()
	w.tell("bob", sendTo(7, 3, "x"))
	s.commit()
	w.settle()
	w.expect(`
		-- shard 1: read confirmed
		-- shard 1: committed append bob/3
		7 < sent 3 order 3
		9 < page after 0 up to 2: [1 2]
		9 < push 3 after 2 "x"
	`)
}

// A disk that hangs must not fill the memory with pushes.
func TestLineBehindAPageIsBounded(t *testing.T) {
	w, s := newColdScans(t)
	w.tell("bob", &nodepb.Pull{Origin: origin(9)})
	for tag := range uint32(limits.BehindPage) {
		w.tell("bob", sendTo(7, 3+tag, "x"))
	}
	for s.commit() {
		s.Flush()
	}
	w.settle()
	if trace := w.trace.String(); !strings.Contains(trace, "9 lost bob") || strings.Contains(trace, "9 <") {
		t.Error("the session was not told to attach again, or got a part of the line")
	}
}

// scripted is a core with another Step.
type scripted struct {
	actor.Core
	step func(actor.Context) actor.Output
}

func (s scripted) Step(ctx actor.Context, _ actor.Input) actor.Output { return s.step(ctx) }

// A request whose rows are not read gets a refusal that says to try again, and not a timeout.
func TestUnreadQueriesAreRefused(t *testing.T) {
	w, s := newColdScans(t)
	bob := s.actors.find("bob")
	bob.core = scripted{bob.core, func(actor.Context) actor.Output {
		return actor.Output{Effects: []actor.Effect{actor.ReadRows{Query: storedEntries{&fake{}, 0, 2}}}}
	}}
	w.loader.limit = 1
	for request := range uint64(2) {
		w.tell("bob", &nodepb.Ask{Request: 1 + request})
		s.commit()
	}
	s.lose()
	w.settle()
	w.expect(`
		-- shard 1: read confirmed
		-- shard 1: read confirmed
		0 < answer 2: unavailable
		-- shard 1: leads no longer
		0 < answer 1: unavailable shard_moved
		all left shard 1
	`)
}

// A busy Loader is no reason to read on the loop.
func TestBusyLoaderRefusesActivations(t *testing.T) {
	w := newWorld(t)
	w.loadOffTheLoop().limit = 1
	w.lead(1)
	w.tell("ann", sendTo(7, 1, "x"))
	w.tell("bob", sendTo(7, 2, "x"))
	w.expect("bob: " + ErrBusy.Error())
}

// A step may move in the middle of a scan, and still sees each row once, as it was before.
func TestStepMovesWithinAScan(t *testing.T) {
	w, s := newColdScans(t)
	w.useCache(&s.cfg, func(_ []byte, scan bool) bool { return scan })
	var seqs []byte
	bob := s.actors.find("bob")
	bob.core = scripted{bob.core, func(ctx actor.Context) actor.Output {
		return actor.Output{Err: ctx.Rows.Scan(byte(mailbox.Entry), nil, nil, func(suffix, _ []byte) error {
			_, _, err := ctx.Rows.Local("eve").Get(byte(mailbox.Mailbox), nil)
			seqs = append(seqs, suffix[7])
			return err
		})}
	}}
	w.tell("bob", &nodepb.Typing{})
	clear(s.store.rows)
	if w.settle(); !slices.Equal(seqs, []byte{1, 2}) {
		t.Errorf("the step saw the entries %v", seqs)
	}
}

// A new leader reads its outbox and the deadlines on a worker, and must not lead if its term ends first.
func TestNewLeaderReadsOffTheLoop(t *testing.T) {
	w, s := newColdScans(t)
	w.tell("bob", sendTo(7, 3, "ttl 1s"))
	w.settle()
	w.tell("bob", sendTo(7, 4, "copy eve2 hello"))
	s.commit()
	w.mail = nil
	s.Lead(2)
	s.Follow()
	if w.settle(); s.Leading() {
		t.Fatal("it leads a term that is over")
	}
	s.term = 3
	s.Lead(3)
	for w.settle(); s.Sweep(1); {
		w.settle()
	}
	w.after(2 * time.Second)
	(&talk{world: w}).mustTrace("append eve2/1", "delete bob/[3]")
}

// A query has no number in the outbox, so a step that fails must not give one back for it.
func TestUnencodableStepWithAQuery(t *testing.T) {
	w, s := newColdScans(t)
	bob := s.actors.find("bob")
	bob.core = scripted{bob.core, func(actor.Context) actor.Output {
		return actor.Output{Mutations: []*storepb.Mutation{{}}, Effects: []actor.Effect{actor.ReadRows{Query: storedEntries{&fake{}, 0, 2}}}}
	}}
	w.tell("bob", &nodepb.Ask{Request: 1})
	if n := s.relay.outbox.Depth(); n != 0 {
		t.Errorf("the outbox has %d steps", n)
	}
}
