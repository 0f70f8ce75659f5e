package api

import (
	"fmt"
	"net/http"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rookery-im/rookery/internal/domain/limits"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

const roundTrip = 250 * time.Millisecond

// farActors answers after a round trip, for a user with n groups. Its list has n chats, half of them direct.
func farActors(n int) func(*nodepb.Ask) (*nodepb.Answer, error) {
	var groups []string
	list := &nodepb.ConversationList{End: true}
	for i := range n {
		groups = append(groups, fmt.Sprint("g_", i))
		peer := []string{groups[i], fmt.Sprint("user", i)}[i%2]
		list.Conversations = append(list.Conversations, &nodepb.ConversationSummary{Peer: peer, Time: uint64(i)})
	}
	return func(q *nodepb.Ask) (*nodepb.Answer, error) {
		time.Sleep(roundTrip)
		switch {
		case q.GetListConversations() != nil:
			return &nodepb.Answer{Body: &nodepb.Answer_Conversations{Conversations: list}}, nil
		case q.GetListChats() != nil:
			return &nodepb.Answer{Body: &nodepb.Answer_Chats{Chats: &nodepb.ChatList{Groups: groups}}}, nil
		case q.GetListGroups() != nil:
			return &nodepb.Answer{Body: &nodepb.Answer_GroupIds{GroupIds: &nodepb.GroupIDs{Account: 1, Groups: groups}}}, nil
		case q.GetReadLatest() != nil:
			page := &nodepb.HistoryPage{Entries: make([]*storepb.Entry, len(q.GetReadLatest().GetConversations()))}
			return &nodepb.Answer{Body: &nodepb.Answer_HistoryPage{HistoryPage: page}}, nil
		}
		return nil, nil
	}
}

// A gateway may be far from the actors, so the largest page takes no more round trips than a small one.
func TestRoundTripsDoNotGrowWithThePage(t *testing.T) {
	for path, most := range map[string]int{
		"/v1/conversations?limit=256":              3,
		"/v1/conversations?limit=256&details=true": 4,
		"/v1/groups?limit=256":                     2,
		"/v1/search?q=word":                        3,
	} {
		for _, chats := range []int{10, 100, limits.PageEntries} {
			synctest.Test(t, func(t *testing.T) {
				w := newWorld(t, func(c *Config) {
					c.History = func() bool { return true }
				})
				w.script = farActors(chats)
				began := time.Now()
				out := w.do(http.MethodGet, path, "")
				if trips := int(time.Since(began) / roundTrip); out.Code != http.StatusOK || trips > most {
					t.Errorf("%s with %d chats: %d after %d round trips, want 200 after %d", path, chats, out.Code, trips, most)
				}
			})
		}
	}
}
