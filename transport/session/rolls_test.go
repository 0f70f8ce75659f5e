package session

import (
	"fmt"
	"strings"
	"testing"

	"github.com/rookery-im/rookery/internal/domain/limits"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
)

// A session that is left out would be shown offline, also one that wakes or hibernates during the pass.
func TestRollListsEverySessionOfTheShard(t *testing.T) {
	const many = 2*limits.HibernatedScan + 10
	g := hibernateMany(t, many)
	g.UseShards(func(user string) uint32 { return uint32(user[len(user)-1] % 2) })
	listed, pages, ended := map[uint64]bool{}, uint32(0), false
	g.users = tell(func(_ string, msg nodepb.Input) error {
		page := msg.(*nodepb.Roll)
		if page.GetPage() != pages || ended {
			t.Errorf("page %d follows %d pages, last %v", page.GetPage(), pages, ended)
		}
		pages, ended = pages+1, page.GetLast()
		for _, o := range page.GetSessions() {
			listed[o.GetConn()] = true
		}
		return nil
	})

	call := &nodepb.RollCall{Shard: 1, Number: 1}
	g.table.find(2)
	g.Deliver(0, call)
	g.Flush()
	g.Deliver(0, call) // a repetition starts no second pass
	g.table.find(many)
	for g.Due() {
		g.Flush()
	}

	if len(listed) != many/2 || !listed[2] || !listed[many] || !ended {
		t.Errorf("listed %d of %d sessions, last page %v", len(listed), many/2, ended)
	}
	if n := len(g.table.awake); n > 2 {
		t.Errorf("%d sessions are awake", n)
	}
}

// A session does not wait for its turn if it has reason to think that an entry waits.
func TestSessionWithAnEntryOvertakesTheQueue(t *testing.T) {
	const attach = "alice: attach 1 acked 0 resumes 5"
	for name, news := range map[string]func(*scene){
		"hurried": func(s *scene) { s.g.Deliver(7, &nodepb.Hurry{}) },
		"pushed":  func(s *scene) { s.g.Deliver(7, aPush(0, 1)) },
	} {
		t.Run(name, func(t *testing.T) {
			s := newScene(t, nil)
			s.attach()
			for conn := range uint64(limits.AttachWindow) {
				s.g.reattach.window[100+conn] = openAttach{user: "other"}
			}
			s.g.LeaderChanged(is("alice"))
			s.g.Flush()
			s.expect()
			news(s)
			s.expect(attach)
		})
	}

	t.Run("pulling", func(t *testing.T) {
		s := newScene(t, nil)
		s.g.table.add(&session{conn: 6, state: attached, stream: live, user: "idle", device: 1, number: 4})
		s.attach()
		s.g.Deliver(7, aPush(1, 2))
		s.expect("alice: pull after 0")
		s.g.LeaderChanged(anyUser)
		s.g.Flush()
		s.expect(attach, "idle: attach…")
	})
}

// Otherwise a lost Detach would keep its user online for the whole term.
func TestHurryForAnEndedSessionDetachesIt(t *testing.T) {
	s := newScene(t, nil)
	s.g.Deliver(7, &nodepb.Hurry{Origin: &nodepb.Origin{Conn: 7, User: "alice"}})
	s.expect("alice: detach")
}

// Each watch may load a user, and messages would wait behind those loads.
func TestQueuedWatchesWaitForAnswers(t *testing.T) {
	s := newScene(t, nil)
	s.attach()
	for conn := range uint64(limits.QueuedWatches - watchedAtOnce) {
		s.g.reattach.watches[openWatch{100 + conn, "other"}] = s.g.clock()
	}
	var users []string
	for i := range watchedAtOnce + 2 {
		users = append(users, fmt.Sprintf(`"u%d"`, i))
	}
	s.write(`{"watch":{"users":[` + strings.Join(users, ",") + `]}}`)
	s.g.Flush()
	if len(s.told) != watchedAtOnce {
		t.Fatalf("%d watches are open", len(s.told))
	}

	s.trace = nil
	s.reply(&nodepb.Presence{User: s.users[0], Undecided: true}) // the client sees nothing of it
	if len(s.trace) != 1 || !strings.HasSuffix(s.trace[0], ": watch") {
		t.Errorf("after one answer: %q", s.trace)
	}
}
