package api

import (
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"testing"

	"google.golang.org/protobuf/proto"

	"github.com/rookery-im/rookery/internal/domain/feature"
	"github.com/rookery-im/rookery/internal/domain/limits"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
)

// longList is alice's conversations, newest first, and counts how many of them the API reads.
type longList struct {
	*world
	chats []*nodepb.ConversationSummary
	read  int
}

func newLongList(t *testing.T, chats int, level feature.Level) *longList {
	l := &longList{world: newWorld(t, func(c *Config) { c.Level = func() feature.Level { return level } })}
	for i := range chats {
		l.chats = append(l.chats, &nodepb.ConversationSummary{Peer: fmt.Sprint("user", i), Time: uint64(chats - i), Unread: 1})
	}
	l.script = l.answer
	return l
}

// answer gives at most 60 of the named peers, as an actor does whose groups have much to count.
func (l *longList) answer(q *nodepb.Ask) (*nodepb.Answer, error) {
	m := q.GetListConversations()
	if m == nil {
		return nil, nil
	}
	peers := m.GetPeers()[:min(len(m.GetPeers()), 60)]
	part := &nodepb.ConversationList{End: len(peers) == len(m.GetPeers())}
	for _, s := range l.chats {
		if len(peers) == 0 || slices.Contains(peers, s.GetPeer()) {
			part.Conversations, part.Next = append(part.Conversations, proto.CloneOf(s)), s.GetPeer()
		}
	}
	l.read += len(part.GetConversations())
	return &nodepb.Answer{Body: &nodepb.Answer_Conversations{Conversations: part}}, nil
}

type conversationsPage struct {
	Conversations []struct {
		Conversation struct{ User string }
		Unread       int
		Muted        bool
	}
	Next        string
	End         bool
	UnreadTotal int
}

func (l *longList) page(after string) (p conversationsPage) {
	l.t.Helper()
	out := l.do(http.MethodGet, "/v1/conversations?after="+after, "")
	if err := json.Unmarshal(out.Body.Bytes(), &p); err != nil || out.Code != http.StatusOK {
		l.t.Fatal(out.Body, err)
	}
	return p
}

// All pages together read each conversation at most twice, however long the list is.
func TestPagesOfALongList(t *testing.T) {
	l := newLongList(t, 3000, feature.Newest)
	listed := 0
	for p := (conversationsPage{}); !p.End; {
		p = l.page(p.Next)
		for _, c := range p.Conversations {
			if c.Conversation.User != fmt.Sprint("user", listed) || p.UnreadTotal != 3000 {
				t.Fatalf("conversation %d is %+v, and %d are unread", listed, c, p.UnreadTotal)
			}
			listed++
		}
	}
	if listed != 3000 || l.read > 2*3000 {
		t.Errorf("%d conversations were listed, and %d read", listed, l.read)
	}
}

// A later page shows its conversations as they are now, and the first page is never an old one.
func TestLaterPageIsCurrent(t *testing.T) {
	for name, c := range map[string]struct {
		change func(*longList)
		want   string // the page's first conversation, and unreadTotal
	}{
		"muted":   {func(l *longList) { l.chats[100].Muted = true }, "{{user100} 1 true} 300"},
		"read":    {func(l *longList) { l.chats[100].Unread = 0 }, "{{user100} 0 false} 299"},
		"moved":   {func(l *longList) { l.chats[100].Time = 999 }, "{{user101} 1 false} 300"},
		"gone":    {func(l *longList) { l.chats = slices.Delete(l.chats, 100, 101) }, "{{user101} 1 false} 299"},
		"again":   {func(l *longList) { l.chats[0].Unread = 0; l.page("") }, "{{user100} 1 false} 299"},
		"expired": {func(l *longList) { l.chats[0].Unread, l.clock.now = 0, l.clock.now.Add(limits.ListKept+1) }, "{{user100} 1 false} 299"},
	} {
		l := newLongList(t, 300, feature.Newest)
		next := l.page("").Next
		c.change(l)
		p := l.page(next)
		if got := fmt.Sprint(p.Conversations[0], p.UnreadTotal); got != c.want {
			t.Errorf("%s: got %s, want %s", name, got, c.want)
		}
	}
}

// A node of the last release would ignore the peers.
func TestPeersAreNotNamedBelowTheirLevel(t *testing.T) {
	l := newLongList(t, 300, feature.ListedPeers-1)
	if l.page(l.page("").Next); l.read != 600 {
		t.Errorf("two pages read %d conversations, want all twice", l.read)
	}
}
