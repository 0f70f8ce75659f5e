package journal

import (
	"fmt"
	"maps"
	"slices"
	"testing"

	"github.com/rookery-im/rookery/actors/actor"
	"github.com/rookery-im/rookery/internal/domain/feature"
	"github.com/rookery-im/rookery/internal/domain/ident"
	"github.com/rookery-im/rookery/internal/domain/limits"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// world hosts a journal whose store is lag batches behind. Without a lag, each step loads it anew.
type world struct {
	actor.Rows
	*testing.T
	id                         string
	lag, now, settled, maxSize uint64
	core                       actor.Core
	stored                     map[string][]byte
	batches                    [][]*storepb.Mutation
}

func eachWorld(t *testing.T, id string, maxSize uint64, story func(*world)) {
	t.Helper()
	for _, lag := range []uint64{0, 1, 3} {
		w := &world{T: t, id: id, lag: lag, now: dayMillis, maxSize: maxSize, stored: map[string][]byte{}}
		story(w)
		w.step(actor.Tick{Expiry: w.core.Deadline() - 1})
		if w.settle(0); len(w.stored) == 1 {
			t.Error("the records expired early")
		}
		w.step(actor.Tick{Expiry: w.now + uint64(limits.AuditLife.Milliseconds())})
		w.settle(0)
		w.step(actor.Tick{})
		if j := w.core.(*journal); len(w.stored) != 1 || len(j.written) != 0 || j.head.GetSize() != 0 || j.Deadline() != 0 {
			t.Errorf("after expiry: %v, rows %q, %d in memory", &j.head, slices.Collect(maps.Keys(w.stored)), len(j.written))
		}
	}
}

func (w *world) Get(kind byte, suffix []byte) ([]byte, bool, error) {
	value, ok := w.stored[string(kind)+string(suffix)]
	return value, ok, nil
}

func (w *world) settle(lag uint64) {
	for ; w.settled+lag < uint64(len(w.batches)); w.settled++ {
		for _, m := range w.batches[w.settled] {
			w.stored[string(m.GetRow().GetKey())] = m.GetRow().GetValue()
		}
	}
	maps.DeleteFunc(w.stored, func(_ string, value []byte) bool { return value == nil })
}

func (w *world) step(in actor.Input) actor.Output {
	if w.settle(w.lag); w.core == nil || w.lag == 0 {
		w.core, _ = load(w.id, w, nil)
		w.core.(*journal).maxSize = w.maxSize
	}
	out := w.core.Step(actor.Context{Now: w.now, Level: feature.Newest, Rows: w, Joined: uint64(len(w.batches)), Settled: w.settled}, in)
	w.batches = append(w.batches, out.Mutations)
	return out
}

// ask wants a fault's code, or a report's number.
func (w *world) ask(m *nodepb.JournalRequest, want any) {
	w.Helper()
	a := w.step(&nodepb.Ask{Body: &nodepb.Ask_Journal{Journal: m}}).Effects[0].(actor.ToConn).Msg.(*nodepb.Answer)
	got := a.GetFault().GetCode()
	for _, r := range a.GetJournal().GetRecords() {
		got = fmt.Sprint(r.GetNumber())
	}
	if got != fmt.Sprint(want) {
		w.Fatalf("lag %d: %v gives %q, want %v", w.lag, m, got, want)
	}
}

// A retry counts once, also at a limit, and no report displaces another.
func TestReports(t *testing.T) {
	const most = limits.ReportsPerDay
	report := func(owner string, n int) *nodepb.JournalRequest {
		return &nodepb.JournalRequest{Report: &storepb.JournalRecord{Owner: owner, Key: fmt.Sprint(owner, n), Body: []byte("x")}}
	}
	resolveFirst := func(key string) *nodepb.JournalRequest {
		return &nodepb.JournalRequest{Resolve: &storepb.JournalRecord{Number: 1, Key: key}}
	}
	eachWorld(t, ident.ReportJournal, most+1, func(w *world) {
		for n := 1; n <= most; n++ {
			w.ask(report("alice", n), n)
			w.ask(report("alice", n), n)
		}
		w.ask(report("alice", 0), "rate_limited")
		w.ask(report("bob", 1), most+1)
		w.ask(report("bob", 2), "unavailable")
		w.ask(resolveFirst("other"), "not_found")
		w.ask(resolveFirst("alice1"), 1)
		w.ask(resolveFirst("alice1"), 1)
		w.ask(report("alice", 1), 1)
		w.now += dayMillis
		w.ask(report("alice", 2), 2)
		w.ask(report("alice", 1), most+2)
		w.ask(report("bob", 2), "unavailable")
	})
}

// The beginning of a call may arrive after its end. A full log drops its oldest entry.
func TestEntries(t *testing.T) {
	eachWorld(t, ident.OperatorJournal, 10, func(w *world) {
		for _, e := range []string{"aopen", "aend", "bopen", "bend", "bopen", "cend", "copen", "dopen"} {
			w.ask(&nodepb.JournalRequest{Entries: []*storepb.JournalRecord{{Key: e[:1], Body: []byte(e[1:]), Replaces: e[1:] == "end"}}}, "")
		}
		w.settle(0)
		stored := rows{ctx: actor.Context{Rows: w}}
		for key, want := range map[string]string{"a": "", "b": "end", "c": "end", "d": "open"} {
			if got := string(stored.find(key).GetBody()); got != want {
				t.Errorf("lag %d: %s is %q, want %q", w.lag, key, got, want)
			}
		}
	})
}

// A backup may be of any age, so no takedown is forgotten.
func TestTakedownsStay(t *testing.T) {
	w := &world{T: t, id: ident.TakedownJournal, now: dayMillis, stored: map[string][]byte{}}
	w.ask(&nodepb.JournalRequest{Entries: []*storepb.JournalRecord{{Key: "mark"}}}, "")
	w.step(actor.Tick{Expiry: 10_000 * dayMillis})
	w.settle(0)
	if stored := (rows{ctx: actor.Context{Rows: w}}); stored.find("mark") == nil || w.core.Deadline() != 0 {
		t.Error("the record expires")
	}
}
