package group

import (
	"slices"
	"testing"

	"github.com/rookery-im/rookery/actors/actor"
	"github.com/rookery-im/rookery/actors/group/grouplog"
	"github.com/rookery-im/rookery/internal/domain/feature"
	"github.com/rookery-im/rookery/internal/domain/limits"
	"github.com/rookery-im/rookery/persistence/mailbox"
	clientpb "github.com/rookery-im/rookery/proto/rookery/client/v1"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// A search visits each entry once, across its runs, its parts and the orders that a restore has skipped.
func TestSearchCoversTheLog(t *testing.T) {
	const beforeGap, afterGap = limits.LogScanEntries + 2, 1 << 40
	want := []uint64{1, 2, 3, grouplog.SearchRun + 2, grouplog.SearchRun + 3, beforeGap, afterGap}
	h := &channelHost{t: t, rows: map[string][]byte{}}
	for _, order := range want {
		value, _ := (&storepb.Entry{Seq: order}).MarshalVTStrict()
		h.Put(mailbox.Space{}.Key(testChannel, mailbox.Entry, mailbox.U64(order)...), value)
	}
	l := grouplog.Stored{First: 1, Last: afterGap, Gaps: []*storepb.Range{{First: beforeGap + 1, Last: afterGap - 1}}}
	var got []uint64
	parts := 0
	for next := l.Last; next != 0 && parts < 5; parts++ {
		next, _ = l.Search(h, next, func() uint64 { return 0 }, func(e *storepb.Entry) { got = append(got, e.GetSeq()) })
	}
	if slices.Sort(got); !slices.Equal(got, want) || parts != 2 {
		t.Errorf("visited %v in %d parts, want %v in 2", got, parts, want)
	}
}

func idOf(n uint64) []byte { return append(make([]byte, 8), mailbox.U64(n)...) }

// putPost writes a post into the log. One with a target is of kind CONTROL.
func (h *channelHost) putPost(m *storepb.Message) {
	if m.GetReplyTo() != nil {
		m.Kind = uint32(clientpb.Kind_CONTROL)
	}
	value, _ := (&storepb.Entry{Seq: m.GetOrder(), Expires: 1, Body: &storepb.Entry_Post{Post: m}}).MarshalVTStrict()
	h.Put(mailbox.Space{}.Key(testChannel, mailbox.Entry, mailbox.U64(m.GetOrder())...), value)
}

func (h *channelHost) answerOf(q actor.Query) *nodepb.Answer {
	answer, err := q.Run(h)
	if err != nil {
		h.t.Fatal(err)
	}
	return answer.(*nodepb.Answer)
}

// The removal of another member's message with the same id must not hide the first one.
func TestFindLooksBehindARemovedMessage(t *testing.T) {
	const last = 3 * grouplog.SearchRun
	h := &channelHost{t: t, rows: map[string][]byte{}}
	h.putPost(&storepb.Message{Order: 1, From: "bob", Id: idOf(1)})
	h.putPost(&storepb.Message{Order: last, From: "eve", ReplyTo: idOf(1), RemovedBy: "*", Deletes: last - 1})
	q := findQuery{me: serverMember(), log: grouplog.Stored{First: 1, Last: last}, find: &nodepb.FindMessage{Id: idOf(1)}}
	if found := h.answerOf(q).GetFoundMessage(); found.GetAuthor() != "bob" {
		t.Errorf("found %v", found)
	}
}

// A history that is as old as the log shows that an id is unknown.
func TestFindTrustsTheHistory(t *testing.T) {
	for _, keep := range []uint64{0, actor.Forever} {
		h := &channelHost{t: t, rows: map[string][]byte{}}
		h.ctx = actor.Context{Now: 1e12, Level: feature.Newest, History: actor.Retention{For: keep}, Rows: h}
		h.load(nil)
		h.ask("alice", createChannel())
		name := "news"
		h.ask("alice", &nodepb.GroupRequest{Body: &nodepb.GroupRequest_Update{Update: &nodepb.UpdateGroup{Name: &name}}})
		q := findQuery{
			group: testChannel, me: &storepb.GroupMemberRow{}, view: h.core.(*group).kept.View(testChannel, &h.ctx),
			log: grouplog.Stored{First: 1, Last: 3 * limits.LogScanEntries}, find: &nodepb.FindMessage{Id: idOf(1)},
		}
		if next := h.answerOf(q).GetFoundMessage().GetNext(); (next == 0) != (keep != 0) {
			t.Errorf("with a history of %d ms, the search goes on at %d", keep, next)
		}
	}
}

// Each CONTROL message is compared with its author's earlier ones, at each message with the target's
// id. A member must not multiply those, and a deletion must apply whatever came before it.
func TestLogPageBoundsItsWork(t *testing.T) {
	const posts, last = 8, 600
	h := &channelHost{t: t, rows: map[string][]byte{}}
	for order := uint64(1); order < last; order++ {
		m := &storepb.Message{Order: order, From: "eve", Id: idOf(0), Payload: []byte("{}")}
		if order > posts {
			m.Id, m.ReplyTo = idOf(order), idOf(0)
		}
		h.putPost(m)
	}
	h.putPost(&storepb.Message{Order: last, From: "eve", ReplyTo: idOf(0), Payload: []byte(`{"delete":{}}`)})
	q := grouplog.PageQuery{Log: grouplog.Stored{First: 1, Last: last}, Read: &nodepb.ReadHistory{Limit: posts}}
	var page *nodepb.HistoryPage
	if n := testing.AllocsPerRun(1, func() { page = h.answerOf(q).GetHistoryPage() }); n > 500_000 {
		t.Errorf("a page took %.0f allocations", n)
	}
	if list := page.GetEntries(); len(list) != posts || list[0].GetPost().GetOrder() != last {
		t.Errorf("the page has %d entries, want only the deletions", len(list))
	}
}
