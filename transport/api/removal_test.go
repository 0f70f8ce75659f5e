package api

import (
	"cmp"
	"net/http"
	"testing"
	"time"

	"github.com/rookery-im/rookery/internal/domain/fault"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
)

// A search of a long log runs to its end, and the device then waits until it has paid for all of it.
func TestRemovalPaysForItsSearch(t *testing.T) {
	w := newWorld(t, nil)
	parts := uint64(100)
	w.script = func(q *nodepb.Ask) (a *nodepb.Answer, _ error) {
		if q.GetGroup() != nil {
			parts -= min(parts, 1)
			a = &nodepb.Answer{Body: &nodepb.Answer_FoundMessage{FoundMessage: &nodepb.FoundMessage{Next: parts}}}
		}
		return a, nil
	}
	for _, want := range []int{http.StatusNotFound, http.StatusTooManyRequests} {
		if got := w.do("DELETE", "/v1/conversations/g_1/messages/"+idText, ""); got.Code != want || parts != 0 {
			t.Errorf("got %d with %d parts left, want %d", got.Code, parts, want)
		}
		w.clock.now = w.clock.now.Add(30 * time.Second)
	}
}

// An id that is no message's is sought among the reactions of the history, part by part.
func TestRemovalFindsAnOldReaction(t *testing.T) {
	for _, conversation := range []string{"g_1", "bob"} {
		w := newWorld(t, func(c *Config) {
			c.History = func() bool { return true }
		})
		w.script = func(q *nodepb.Ask) (*nodepb.Answer, error) {
			find, removal := cmp.Or(q.GetFindMessage(), q.GetGroup().GetFindMessage()), cmp.Or(q.GetRemoveMessage(), q.GetGroup().GetRemoveMessage())
			found := &nodepb.FoundMessage{}
			switch {
			case removal.GetFound().IsControl():
				return &nodepb.Answer{Body: &nodepb.Answer_Done{Done: &nodepb.Done{}}}, nil
			case removal != nil:
				return &nodepb.Answer{Body: &nodepb.Answer_Fault{Fault: fault.NoSuchMessage()}}, nil
			case find == nil:
				return nil, nil
			case find.GetSoFar() != nil:
				found.Order, found.Target = 2, []byte("target")
			case find.GetKeptReaction() || q.GetGroup() == nil:
				found.Next = 9
			}
			return &nodepb.Answer{Body: &nodepb.Answer_FoundMessage{FoundMessage: found}}, nil
		}
		if got := w.do("DELETE", "/v1/conversations/"+conversation+"/messages/"+idText, ""); got.Code != http.StatusNoContent {
			t.Errorf("%s: got %d %s", conversation, got.Code, got.Body)
		}
	}
}
