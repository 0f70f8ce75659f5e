package history

import (
	"cmp"
	"context"
	"fmt"
	"net/http/httptest"
	"sync/atomic"
	"testing"

	"github.com/rookery-im/rookery/internal/domain/fault"
	"github.com/rookery-im/rookery/internal/domain/limits"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	"github.com/rookery-im/rookery/transport/api/rest"
)

// equalChats is a backend whose conversations all have messages at the times 1 to length.
type equalChats struct {
	direct, length, every int // each message whose time is a multiple of every matches
	read                  atomic.Int64
}

func (b *equalChats) Ask(_ context.Context, q *nodepb.Ask) (*nodepb.Answer, error) {
	if m := q.GetListChats(); m != nil {
		list := &nodepb.ChatList{}
		if m.GetAfter() == "" {
			list.Groups = []string{"g_a", "g_left"}
		}
		for i := 0; i < b.direct && !list.GetMore(); i++ {
			if peer := fmt.Sprintf("u%04d", i); peer > m.GetAfter() {
				list.Direct = append(list.Direct, &nodepb.ChatList_Direct{Peer: peer, Newest: uint64(b.length)})
			}
			list.More = len(list.GetDirect()) == limits.SearchChats
		}
		return &nodepb.Answer{Body: &nodepb.Answer_Chats{Chats: list}}, nil
	}
	if q.GetUser() == "g_left" {
		return &nodepb.Answer{Body: &nodepb.Answer_Fault{Fault: fault.New(fault.PermissionDenied, "", "no member")}}, nil
	}
	m, found := cmp.Or(q.GetReadHistory(), q.GetGroup().GetReadHistory()), &nodepb.SearchResult{}
	for at := min(uint64(b.length), m.GetSearch().GetLatest(), m.GetBefore().GetPosition()-1); at > 0 && found.GetReached() == nil; at-- {
		if at%uint64(b.every) == 0 {
			found.Hits = append(found.Hits, &nodepb.SearchHit{Time: at, Position: at})
		}
		if found.Effort++; found.GetEffort() == m.GetSearch().GetEffort() || len(found.GetHits()) == int(m.GetLimit()) {
			found.Reached = &nodepb.SearchHit{Time: at, Position: at}
		}
	}
	b.read.Add(int64(found.GetEffort()))
	return &nodepb.Answer{Body: &nodepb.Answer_HistoryPage{HistoryPage: &nodepb.HistoryPage{Found: found}}}, nil
}

// Whatever ends a call, its cursor neither skips nor repeats, even among messages with one time.
func TestSearchCursor(t *testing.T) {
	for name, c := range map[string]struct{ direct, length, every, limit, calls int }{
		"small account": {40, 300, 299, 50, 1},
		"small pages":   {20, 6, 2, 4, 16},
		"rare word":     {3, 30_000, 7001, 50, 4},
		"many chats":    {limits.SearchChats + 10, 1, 1, 1000, 4},
	} {
		backend := &equalChats{direct: c.direct, length: c.length, every: c.every}
		env := &rest.Env{Backend: backend, DeviceRate: func() rest.Rate { return rest.Rate{} }}
		seen, last, calls := map[place]bool{}, newest, 0
		for next := (&searchCursor{place: newest}); next != nil && calls <= c.calls; calls++ {
			s := &search{call: &rest.Call{Env: env, R: httptest.NewRequestWithContext(t.Context(), "GET", "/", nil)}, limit: uint32(c.limit)}
			if !s.cursor.parse("", next.text("")) || s.run() != nil {
				t.Fatalf("%s: cannot continue at %v", name, next)
			}
			if read := backend.read.Swap(0); read > limits.SearchEffort+searchWidth*limits.SearchStep {
				t.Errorf("%s: one call read %d messages", name, read)
			}
			var hits []hit
			hits, next = s.page()
			for _, h := range hits {
				if seen[h.place] || s.cursor.After == "" && h.compare(last) > 0 {
					t.Fatalf("%s: %v follows %v", name, h.place, last)
				}
				seen[h.place], last = true, h.place
			}
		}
		if want := (c.direct + 1) * (c.length / c.every); len(seen) != want || calls != c.calls {
			t.Errorf("%s: %d hits in %d calls, want %d in %d", name, len(seen), calls, want, c.calls)
		}
	}
}
