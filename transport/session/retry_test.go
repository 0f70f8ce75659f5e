package session

import (
	"fmt"
	"testing"
	"time"

	"github.com/rookery-im/rookery/internal/domain/fault"
	"github.com/rookery-im/rookery/internal/domain/limits"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
)

// inFlight returns a session with that many sends to bob, whose tags and ids count from 1.
func inFlight(t *testing.T, sends byte) *scene {
	t.Helper()
	s := newScene(t, nil)
	s.attach()
	for id := range sends {
		s.write(sendLine(id + 1))
	}
	s.trace = nil
	return s
}

func (s *scene) retryAfter(d time.Duration) {
	s.now = s.now.Add(d)
	s.g.Flush()
}

func errorLine(id byte, code string) string {
	return fmt.Sprintf(`< {"ref":%d,"error":{"id":%q,"code":%q…`, id, uuidOf(id), code)
}

func anyUser(string) bool { return true }

func outOfOrderFault() *nodepb.Fault {
	return fault.New(fault.FailedPrecondition, fault.ReasonOutOfOrder, "id")
}

// A change of leader gives the client no error, and a new send does not overtake the refused ones.
func TestRefusedSendsAreRepeatedInOrder(t *testing.T) {
	s := inFlight(t, 3)
	s.reply(&nodepb.Sent{Tag: 1, Order: 1})
	s.reply(&nodepb.Refused{Tag: 2, Fault: fault.LeaderChanged()})
	s.write(sendLine(4))
	s.retryAfter(limits.RetryEvery)
	s.expect(`< {"ref":1,"sent":…`) // 3 is still open
	s.reply(&nodepb.Refused{Tag: 3, Fault: outOfOrderFault()})
	s.retryAfter(limits.RetryEvery)
	s.write(sendLine(5))
	s.expect("bob: send 2 after 0 …", "bob: send 3 after 2 …", "bob: send 4 after 3 …", "bob: send 5 after 4 …")
}

// A shard that stays without a leader is reported, and the sends behind keep their order.
func TestRefusedSendsAreNotRepeatedForever(t *testing.T) {
	s := inFlight(t, 1)
	s.reply(&nodepb.Refused{Tag: 1, Fault: fault.LeaderChanged()})
	s.write(sendLine(2))
	s.retryAfter(limits.RetryFor)
	s.expect(errorLine(1, "unavailable"), errorLine(2, "failed_precondition"))
	s.write(sendLine(1))
	s.expect("bob: send 3 after 0 id 1 …")
}

// A send that may have been accepted outlasts an election.
func TestLostSendsAreRepeated(t *testing.T) {
	s := inFlight(t, 2)
	s.g.Unknown(7)
	s.noLeader = true
	s.retryAfter(3 * time.Second)
	s.expect()
	s.noLeader = false
	s.retryAfter(limits.RetryEvery)
	s.reply(&nodepb.Sent{Tag: 1, Order: 1, Duplicate: true})
	s.expect("bob: send 1 after 0 …", "bob: send 2 after 1 …", `< {"ref":1,"sent":…`)
}

// An error would tell the client that the message was not accepted.
func TestLostSendsGetNoError(t *testing.T) {
	for _, f := range []*nodepb.Fault{fault.LeaderChanged(), outOfOrderFault(), fault.CopiesFull(), fault.New(fault.NotFound, "", "to")} {
		s := inFlight(t, 1)
		s.g.Unknown(7)
		s.retryAfter(limits.RetryEvery)
		s.reply(&nodepb.Refused{Tag: 1, Fault: f})
		s.now = s.now.Add(limits.AnswerTimeout)
		s.g.Sweep()
		s.expect("bob: send 1 after 0 …", "close 1013 …")
	}
}

// The recipient has forgotten an id once a window of later sends is accepted.
func TestLostSendIsNotRepeatedOutsideTheWindow(t *testing.T) {
	for later, want := range map[byte]string{limits.IdempotencyWindow - 1: "bob: send 1 after 0 …", limits.IdempotencyWindow: "close 1013 …"} {
		s := inFlight(t, 1)
		for id := range later {
			s.write(sendLine(id + 2))
			s.reply(&nodepb.Sent{Tag: s.tagOf(id + 2)})
		}
		s.trace = nil
		s.g.Unknown(7)
		s.retryAfter(limits.RetryEvery)
		s.expect(want)
	}
}

// New sends wait until the old leader's responses have come or are given up.
func TestNewSendsWaitAfterALeaderChange(t *testing.T) {
	s := inFlight(t, 1)
	s.g.LeaderChanged(func(user string) bool { return user == "bob" })
	s.write(sendLine(2))
	s.retryAfter(limits.RetryEvery)
	s.expect()
	s.g.Unsure(anyUser, s.now)
	s.retryAfter(limits.RetryEvery)
	s.expect("bob: send 1 after 0 …", "bob: send 2 after 1 …")
}

// The payloads that wait on a node are bounded.
func TestWaitingSendsAreBounded(t *testing.T) {
	s := inFlight(t, 1)
	s.g.retry.bytes = limits.RetryBytes - 1
	s.reply(&nodepb.Refused{Tag: 1, Fault: fault.LeaderChanged()})
	s.write(sendLine(2))
	s.expect(errorLine(2, "unavailable"))
}

// A client that connects during a change of leader is welcomed a little later.
func TestHelloIsRepeated(t *testing.T) {
	s := newScene(t, nil)
	s.open()
	s.write(`{"ref":1,"hello":{"token":"good"}}`)
	s.trace = nil
	s.g.LeaderChanged(anyUser)
	s.reply(&nodepb.Attached{Error: fault.LeaderChanged()})
	s.retryAfter(limits.RetryEvery)
	s.reply(&nodepb.Attached{Session: 5})
	s.expect("alice: attach 1 acked 0", "alice: pull after 0", `< {"ref":1,"welcome":…`)
}

// A send outlasts a slow handover. It is refused sooner once the router expects no leader.
func TestSendsWaitOnlyForAShardThatChangesLeader(t *testing.T) {
	s := inFlight(t, 1)
	s.reply(&nodepb.Refused{Tag: 1, Fault: fault.LeaderChanged()})
	s.retryAfter(2 * time.Second)
	s.expect("bob: send 1 after 0 …")
	s.reply(&nodepb.Refused{Tag: 1, Fault: fault.LeaderChanged()})
	s.noLeader = true
	s.retryAfter(limits.RetryEvery)
	s.retryAfter(limits.RetryEvery)
	s.expect(errorLine(1, "unavailable"))
}
