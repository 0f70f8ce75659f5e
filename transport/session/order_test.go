package session

import (
	"strings"
	"testing"

	"github.com/rookery-im/rookery/internal/domain/fault"
	"github.com/rookery-im/rookery/internal/domain/feature"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
)

func full() *nodepb.Fault { return fault.New(fault.MailboxFull, "", "full") }

func outOfOrder() *nodepb.Fault {
	return fault.New(fault.FailedPrecondition, fault.ReasonOutOfOrder, "order")
}

// A later send is refused first, by the rate limit, while earlier ones are in flight. If an earlier
// one is then refused too, that one must be resent first.
func TestEarlierRefusalTakesTheBlock(t *testing.T) {
	s := newScene(t, func(c *Config) { c.Limits.Sends = Rate{1, 2} })
	s.attach()
	s.write(sendLine(1), sendLine(2), sendLine(3)) // 3 is past the rate
	s.reply(&nodepb.Refused{Tag: s.tagOf(1), Fault: full()})
	s.reply(&nodepb.Refused{Tag: s.tagOf(2), Fault: outOfOrder()})
	s.trace = nil
	s.now = s.now.Add(1 << 33)
	s.write(sendLine(3))
	s.expect(`< {"ref":3,"error":{"id":"` + uuidOf(3) + `","code":"failed_precondition","reason":"out_of_order",…`)
	s.write(sendLine(1), sendLine(2))
	s.expect("bob: send 3 after 0 id 1 others []", "bob: send 4 after 3 id 2 others []")
}

// Sends behind a refused one are refused too, perhaps after the client has repeated them. That
// must not affect later sends.
func TestLateRefusalsAreIgnored(t *testing.T) {
	s := newScene(t, nil)
	s.attach()
	s.write(sendLine(1), sendLine(2), sendLine(3))
	two, three := s.tagOf(2), s.tagOf(3)
	s.reply(&nodepb.Refused{Tag: s.tagOf(1), Fault: full()})
	s.write(sendLine(1), sendLine(2), sendLine(3))
	s.reply(&nodepb.Refused{Tag: two, Fault: outOfOrder()})
	s.reply(&nodepb.Refused{Tag: three, Fault: outOfOrder()})
	s.trace = nil
	s.write(sendLine(4))
	s.expect("bob: send 7 after 6 id 4 others []")
}

// If the actor has forgotten a final refusal, a send is out of order without any earlier refusal.
// It too must be resent first.
func TestForgottenRefusalBlocks(t *testing.T) {
	s := newScene(t, nil)
	s.attach()
	s.write(sendLine(1), sendLine(2))
	s.reply(&nodepb.Refused{Tag: s.tagOf(1), Fault: fault.New(fault.FailedPrecondition, fault.ReasonDevicesMismatch, "devices")})
	s.reply(&nodepb.Refused{Tag: s.tagOf(2), Fault: outOfOrder()})
	s.trace = nil
	s.write(sendLine(3), sendLine(2), sendLine(3))
	s.expect("bob: send 3 after 0 id 2 others []", "bob: send 4 after 3 id 3 others []",
		`< {"ref":3,"error":{"id":"`+uuidOf(3)+`","code":"failed_precondition","reason":"out_of_order",…`)
}

// An id that was refused by the rate limit while it was already in flight blocks nothing once it is
// accepted.
func TestAcceptedIDBlocksNothing(t *testing.T) {
	s := newScene(t, func(c *Config) { c.Limits.Sends = Rate{1, 1} })
	s.attach()
	s.write(sendLine(1), sendLine(1))
	s.reply(&nodepb.Sent{Tag: s.tagOf(1), Order: 1, Time: 1})
	s.trace = nil
	s.now = s.now.Add(1 << 33)
	s.write(sendLine(2))
	s.expect("bob: send 2 after 0 id 2 others []")
}

// An actor of 0.8 would let later sends pass, so a client may rely on keepOrder only in a finalized cluster.
func TestKeepOrderNeedsItsLevel(t *testing.T) {
	for level, want := range map[feature.Level]string{keepOrderLevel - 1: errorLine(1, "failed_precondition"), keepOrderLevel: "bob: send 1 after 0 …"} {
		s := newScene(t, nil)
		s.g.UseLevel(func() feature.Level { return level })
		s.open()
		s.write(`{"hello":{"token":"good"}}`)
		s.reply(&nodepb.Attached{Session: 5})
		if announced := strings.Contains(strings.Join(s.trace, ""), `"keepsOrder":true`); announced != (level == keepOrderLevel) {
			t.Errorf("at level %d: %q", level, s.trace)
		}
		s.trace = nil
		s.write(strings.Replace(sendLine(1), `"send":{`, `"send":{"keepOrder":true,`, 1))
		s.expect(want)
	}
}

// If a hello cannot be accepted, the client is not blamed for the frames that it sent after it.
func TestFramesAfterHelloThatWasNotTaken(t *testing.T) {
	s := newScene(t, nil)
	s.open()
	s.write(`{"hello":{"token":"good"}}`, sendLine(1))
	s.trace = nil
	s.reply(&nodepb.Attached{Error: fault.New(fault.Unavailable, "", "the shard has moved; try again")})
	s.expect(`< {"error":{…`, "close 1013 …")
}
