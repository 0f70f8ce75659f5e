package session

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/rookery-im/rookery/internal/domain/fault"
	"github.com/rookery-im/rookery/internal/domain/frames"
	"github.com/rookery-im/rookery/internal/domain/limits"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

func is(name string) func(string) bool { return func(user string) bool { return user == name } }

func aPush(previous, seq uint64) *nodepb.Push {
	return &nodepb.Push{Session: 5, Previous: previous, Entry: &storepb.Entry{Seq: seq, Body: &storepb.Entry_DeviceEvent{DeviceEvent: &storepb.DeviceEvent{}}}}
}

// lastAttach is the tag of the attachment that was asked for last.
func (s *scene) lastAttach() uint32 {
	s.t.Helper()
	for i := len(s.told) - 1; i >= 0; i-- {
		if m, ok := s.told[i].(*nodepb.Attach); ok {
			return m.GetTag()
		}
	}
	s.t.Fatal("no session attached")
	return 0
}

// Whether awake or hibernated, a session whose actor has forgotten it attaches again with its
// number and its ack, and continues after the last entry that it wrote. The client notices nothing.
func TestSessionReattachesToNewLeader(t *testing.T) {
	for _, how := range []string{"awake", "asleep", "lost"} {
		t.Run(how, func(t *testing.T) {
			s := newScene(t, nil)
			s.attach()
			s.reply(aPush(0, 3))
			s.write(`{"ack":{"seq":"3"}}`)
			s.reply(aPush(3, 4))
			s.trace = nil
			if how == "asleep" && !s.hibernate() {
				t.Fatal("awake")
			}
			if how == "lost" {
				s.g.Lost(7, "alice")
			} else {
				s.g.LeaderChanged(is("alice"))
			}
			s.g.Flush()
			s.expect("alice: attach 1 acked 3 resumes 5")
			s.reply(aPush(4, 5)) // from the previous leader
			s.reply(&nodepb.Page{Session: 5, After: 4, End: true})
			s.expect()
			s.reply(&nodepb.Attached{Tag: s.lastAttach(), Session: 5, Cursor: 3, LastSeq: 9, Epoch: 9, Others: []uint32{2}})
			s.expect("alice: devices seen 9", "alice: pull after 4")
			s.reply(&nodepb.Page{Session: 5, After: 4, End: true, Entries: []*storepb.Entry{aPush(4, 9).GetEntry()}})
			s.expect(`< {"deviceEvent":{"seq":"9"…`)
			s.reply(aPush(9, 10))
			s.expect(`< {"deviceEvent":{"seq":"10"…`)
			s.write(sendLine(1))
			s.expect("bob: send 1 after 0 id 1 others [2]")
		})
	}
}

// The notice that an attachment is gone can overtake its answer, which waits behind a page that is being
// read. A session that believed the answer would pull from an actor that ignores it, and get nothing more.
func TestAnswerAfterItsLossAttachesNothing(t *testing.T) {
	for how, lose := range map[string]func(*Gateway){
		"lost":    func(g *Gateway) { g.Lost(7, "alice") },
		"changed": func(g *Gateway) { g.LeaderChanged(is("alice")) },
	} {
		t.Run(how, func(t *testing.T) {
			s := newScene(t, nil)
			s.attach()
			s.trace = nil
			lose(s.g)
			s.g.Flush()
			s.expect("alice: attach 1 acked 0 resumes 5")

			lose(s.g)
			s.reply(&nodepb.Attached{Tag: s.lastAttach(), Session: 5})
			s.expect()

			s.now = s.now.Add(retryRefused)
			s.g.Flush()
			s.expect("alice: attach 1 acked 0 resumes 5")
			s.reply(&nodepb.Attached{Tag: s.lastAttach(), Session: 5})
			s.expect("alice: pull after 0")
		})
	}
}

// Without a leader the session keeps trying to attach, and Attach carries its acks.
func TestDetachedSession(t *testing.T) {
	s := newScene(t, nil)
	s.attach()
	s.reply(aPush(0, 3))
	s.trace, s.noLeader = nil, true
	s.g.LeaderChanged(is("alice"))
	s.g.Flush()
	for range 20 {
		s.now = s.now.Add(retryRefused)
		s.g.Flush()
	}
	s.expect()
	s.noLeader = false
	s.write(`{"ack":{"seq":"3"}}`)
	s.now = s.now.Add(retryRefused)
	s.g.Flush()
	s.expect("alice: attach 1 acked 3 resumes 5")
	// An attach is retried if it gets no response, or is refused.
	s.now = s.now.Add(retryUnanswered)
	s.g.Flush()
	s.expect("alice: attach 1 acked 3 resumes 5")
	s.reply(&nodepb.Attached{Tag: s.lastAttach() - 1, Session: 5})
	s.expect()
	s.reply(&nodepb.Attached{Tag: s.lastAttach(), Error: fault.New(fault.Unavailable, "", "busy")})
	s.now = s.now.Add(retryRefused)
	s.g.Flush()
	s.expect("alice: attach 1 acked 3 resumes 5")
	s.reply(&nodepb.Attached{Tag: s.lastAttach(), Error: fault.New(fault.Unauthenticated, "", "unlinked")})
	s.expect("close 4101 unlinked") // only the answer to its refresh token says whether the device must erase its chats
}

// The new leader may have unlinked the device, so a send waits until the session has attached again.
// It does not wait for the session's turn.
func TestDetachedSessionSendsNothing(t *testing.T) {
	s := inFlight(t, 0)
	s.noLeader = true
	s.g.LeaderChanged(is("alice"))
	s.g.Flush()
	s.noLeader = false
	s.write(sendLine(1))
	s.retryAfter(limits.RetryEvery)
	s.expect("alice: attach 1 acked 0 resumes 5")

	s.reply(&nodepb.Attached{Tag: s.lastAttach(), Session: 5, Others: []uint32{4}})
	s.retryAfter(limits.RetryEvery)
	s.expect("alice: pull after 0", "bob: send 1 after 0 id 1 others [4]")
}

// A node that is cut off from the majority refuses at once, also if it had led the sender's shard.
func TestDetachedSessionInAMinorityRefusesAtOnce(t *testing.T) {
	s := inFlight(t, 0)
	s.noLeader = true
	s.g.LeaderChanged(is("alice"))
	s.g.Flush()
	s.write(sendLine(1))
	s.expect(`< {"ref":1,"error":{"id":"` + uuidOf(1) + `","code":"unavailable",…`)
}

// A leader with a slow disk may respond after the session has retried. A response to any attempt is
// accepted.
func TestSlowAnswerAttaches(t *testing.T) {
	s := newScene(t, nil)
	s.attach()
	s.g.LeaderChanged(is("alice"))
	s.g.Flush()
	first := s.lastAttach()
	for range 3 {
		s.now = s.now.Add(retryUnanswered)
		s.g.Flush()
	}
	s.trace = nil
	s.reply(&nodepb.Attached{Tag: first, Session: 5})
	s.expect("alice: pull after 0")
	s.reply(&nodepb.Attached{Tag: s.lastAttach(), Session: 5})
	s.expect()
}

// A leader may accept an Attach, and then lose the batch with its repetition. Its refusal is then the
// only notice that the actor has forgotten the session, which would otherwise get no more messages.
func TestLateRefusalDetaches(t *testing.T) {
	s := newScene(t, nil)
	s.attach()
	s.g.LeaderChanged(is("alice"))
	s.g.Flush()
	s.now = s.now.Add(retryUnanswered)
	s.g.Flush()
	s.trace = nil
	s.reply(&nodepb.Attached{Tag: s.lastAttach(), Session: 5})
	s.expect("alice: pull after 0")

	s.reply(&nodepb.Attached{Tag: s.lastAttach(), Error: fault.New(fault.Unavailable, fault.ReasonLeaderChanged, "changedAt")})
	s.g.Flush()
	s.expect("alice: attach 1 acked 0 resumes 5")
}

// A late response predates the acks that the device has sent since.
func TestAckedBeforeALateAnswer(t *testing.T) {
	s := newScene(t, nil)
	s.attach()
	s.reply(aPush(0, 7))
	s.g.LeaderChanged(is("alice"))
	s.g.Flush()
	asked := s.lastAttach()
	s.reply(&nodepb.Attached{Tag: asked, Error: fault.New(fault.Unavailable, "", "busy")})
	s.trace = nil
	s.write(`{"ack":{"seq":"7"}}`)
	s.expect()
	s.reply(&nodepb.Attached{Tag: asked, Session: 5, LastSeq: 7})
	s.expect("alice: ack 7", "alice: pull after 7")
}

// A session whose hello the old leader leaves unanswered must reconnect. Nothing was delivered to it.
func TestLeaderChangeWhileAttaching(t *testing.T) {
	s := newScene(t, nil)
	s.open()
	s.write(`{"ref":1,"hello":{"token":"good"}}`)
	s.trace = nil
	s.g.LeaderChanged(is("alice"))
	s.expect()
	s.g.Unsure(is("alice"), s.now)
	s.expect("close 1013 the attachment was lost; reconnect")
}

// A watch of a user elsewhere begins again as well.
func TestWatchBeginsAgain(t *testing.T) {
	s := newScene(t, nil)
	s.attach()
	s.write(`{"watch":{"users":["bob","carol"]}}`)
	s.trace = nil
	s.g.LeaderChanged(is("bob"))
	s.g.Flush()
	s.expect("bob: watch")
	s.g.Lost(7, "carol")
	s.g.Flush()
	s.expect()
	s.now = s.now.Add(retryRefused)
	s.g.Flush()
	s.expect("carol: watch")
}

// A request that was sent to the shard before its leader changed, and is unanswered, is repeated. Later
// requests, and those to other shards, are not.
func TestUnsure(t *testing.T) {
	s := newScene(t, nil)
	s.attach()
	s.write(sendLine(1))
	changedAt := s.now.Add(time.Millisecond)
	s.g.Unsure(is("carol"), changedAt)
	s.g.Unsure(is("bob"), s.now)
	s.retryAfter(time.Second)
	s.expect("bob: send 1 …")
	s.g.Unsure(is("bob"), changedAt)
	s.retryAfter(time.Second)
	s.expect("bob: send 1 …")
}

// If actors are slow, each round re-attaches only a few sessions, and all get their turn.
func TestSlowResubscriptionsArePaced(t *testing.T) {
	s := newScene(t, nil)
	s.attach()
	s.takes = limits.ResubscribeTime / 4
	users := make([]string, 100)
	for i := range users {
		users[i] = fmt.Sprintf(`"u%d"`, i)
	}
	s.g.Message(7, frames.JSON, []byte(`{"watch":{"users":[`+strings.Join(users, ",")+`]}}`))
	if n := len(s.told); n != watchedAtOnce {
		t.Errorf("%d actors were asked at once", n)
	}
	for before := len(s.told); s.g.Due(); before = len(s.told) {
		if s.g.Flush(); len(s.told)-before > 8 {
			t.Errorf("%d actors were asked in one round, which took %v", len(s.told)-before, time.Duration(len(s.told)-before)*s.takes)
		}
	}
	if n := len(s.told); n != len(users) {
		t.Errorf("%d actors were asked, not %d", n, len(users))
	}
}

// However many there are, a round attaches some of them, and all have their turn.
func TestResubscriptionsArePaced(t *testing.T) {
	const many = 3*limits.Resubscriptions + limits.HibernatedScan
	g := hibernateMany(t, many)
	told := 0
	g.users = tell(func(_ string, msg nodepb.Input) error {
		if m, ok := msg.(*nodepb.Attach); ok {
			told++
			g.Deliver(m.GetOrigin().GetConn(), &nodepb.Attached{Tag: m.GetTag()})
		}
		return nil
	})
	g.LeaderChanged(func(string) bool { return true })
	for g.Due() {
		before := told
		g.Flush()
		if n := len(g.table.awake); n-told > limits.Resubscriptions+1 {
			t.Fatalf("%d are awake, and %d have attached", n, told)
		}
		if n := told - before; n > limits.Resubscriptions || n == 0 && g.Due() && !g.leaders.attachments.pending() {
			t.Fatalf("%d in one round", n)
		}
	}
	if told != many {
		t.Errorf("%d of %d attached again", told, many)
	}
}

type tell func(user string, msg nodepb.Input) error

func (f tell) Tell(user string, msg nodepb.Input) error { return f(user, msg) }

// hibernateMany returns a Gateway with that many hibernated records.
func hibernateMany(t *testing.T, many int) *Gateway {
	t.Helper()
	g := newScene(t, nil).g
	for i := range many {
		g.table.hibernated.add(&session{conn: uint64(i + 1), user: fmt.Sprintf("u%d", i), device: 1, number: uint64(i + 1)})
	}
	return g
}
