package history

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/rookery-im/rookery/actors/actor"
	clientpb "github.com/rookery-im/rookery/proto/rookery/client/v1"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// world is alice's history on a host whose store lags by a batch in flight and an open one.
type world struct {
	actor.Rows
	t            *testing.T
	log          Log
	ctx          actor.Context
	quota        uint64
	keys         []string
	values       map[string][]byte
	flight, open []*storepb.Mutation
	reads        int
	ids          uint64
}

func newWorld(t *testing.T) *world {
	w := &world{t: t, values: map[string][]byte{}}
	w.ctx = actor.Context{Now: 1_800_000_000_000, Rows: w, History: actor.Retention{For: actor.Forever}}
	return w
}

func (w *world) Get(kind byte, suffix []byte) ([]byte, bool, error) {
	w.reads++
	value, ok := w.values[string(rune(kind))+string(suffix)]
	return value, ok, nil
}

func (w *world) Scan(kind byte, prefix, from []byte, fn func(suffix, value []byte) error) error {
	i, _ := slices.BinarySearch(w.keys, string(rune(kind))+string(from))
	for more := true; more && i < len(w.keys) && strings.HasPrefix(w.keys[i], string(rune(kind))+string(prefix)); i++ {
		w.reads++
		more = fn([]byte(w.keys[i][1:]), w.values[w.keys[i]]) == nil
	}
	return nil
}

func (w *world) step(changes ...func(*Writer)) {
	w.ctx.Expiry = w.ctx.Now
	before := len(w.open)
	for _, change := range changes {
		var out actor.Output
		if err := w.log.Change("alice", &w.ctx, w.quota, &out, change); err != nil {
			w.t.Fatal(err)
		}
		w.open = append(w.open, out.Mutations...)
	}
	if len(w.open) > before {
		w.ctx.Joined = w.ctx.Settled + 2
	}
}

func (w *world) commit() {
	for _, m := range w.flight {
		key, value := string(m.GetRow().GetKey()), m.GetRow().GetValue()
		i, found := slices.BinarySearch(w.keys, key)
		if w.values[key] = value; value == nil {
			delete(w.values, key)
		}
		if value == nil && found {
			w.keys = slices.Delete(w.keys, i, i+1)
		} else if value != nil && !found {
			w.keys = slices.Insert(w.keys, i, key)
		}
	}
	w.flight, w.open = w.open, nil
	w.ctx.Settled++
}

func (w *world) reload() {
	w.commit()
	w.commit()
	if w.log = (Log{}); w.log.Load(w) != nil {
		w.t.Fatal("the head cannot be read")
	}
}

// drain runs the ticks that are due, each on a new leader.
func (w *world) drain() {
	for w.reload(); reached(w.log.Deadline(), w.ctx.Now) || reached(w.log.Oldest(), w.ctx.History.Cutoff(w.ctx.Now)); w.reload() {
		if w.step((*Writer).Expire); len(w.open) > 2000 {
			w.t.Fatalf("one tick has %d mutations", len(w.open))
		}
	}
}

// message makes a text, or a CONTROL message if it has a target.
func (w *world) message(from, text string, target ...Item) Item {
	w.ids++
	w.ctx.Now++
	m := &storepb.Message{Id: with(nil, w.ids, 0), From: from, Device: 1, Order: w.ids, Time: w.ctx.Now << 16, Kind: 1, Payload: []byte(text)}
	for _, item := range target {
		m.Kind, m.ReplyTo = uint32(clientpb.Kind_CONTROL), item.Entry.GetMessage().GetId()
	}
	return Item{DirectPosition(m.GetTime(), from, "alice"), &storepb.Entry{Body: &storepb.Entry_Message{Message: m}}, from == "alice", 0}
}

func (w *world) add(conversation string, items ...Item) {
	var changes []func(*Writer)
	for _, item := range items {
		changes = append(changes, func(x *Writer) { x.Append(conversation, item) })
	}
	w.step(changes...)
}

func (w *world) page(m *nodepb.ReadHistory) (texts []string, page *nodepb.HistoryPage) {
	w.reload()
	page, err := w.log.View("alice", &w.ctx).Page(w, m)
	if err != nil {
		w.t.Fatal(err)
	}
	for _, e := range page.GetEntries() {
		texts = append(texts, string(e.GetMessage().GetPayload()))
	}
	return texts, page
}

// all reads a conversation backwards, and checks that reading forwards gives the same.
func (w *world) all(conversation string) []string {
	w.t.Helper()
	texts, page := w.page(&nodepb.ReadHistory{Conversation: conversation, Limit: 17})
	backwards := texts
	for page.GetBefore() != nil {
		texts, page = w.page(&nodepb.ReadHistory{Conversation: conversation, Limit: 17, Before: page.GetBefore()})
		backwards = slices.Concat(texts, backwards)
	}
	w.equal(append(texts, w.after(conversation, page.GetAfter(), 13)...), backwards...)
	return backwards
}

func (w *world) after(conversation string, at *nodepb.HistoryCursor, limit uint32) (all []string) {
	for at != nil {
		texts, page := w.page(&nodepb.ReadHistory{Conversation: conversation, Limit: limit, After: at})
		all, at = append(all, texts...), page.GetAfter()
	}
	return all
}

func (w *world) equal(got []string, want ...string) {
	w.t.Helper()
	if !slices.Equal(got, want) {
		w.t.Fatalf("got %q\nwant %q", got, want)
	}
}

func (w *world) stores(text string) bool { return strings.Contains(fmt.Sprintf("%s", w.values), text) }
