package session

import (
	"testing"

	"github.com/rookery-im/rookery/internal/domain/fault"
	"github.com/rookery-im/rookery/internal/domain/limits"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
)

// A quarantine outlasts the session's own retries, so the client gets its cause at once.
func TestQuarantinedSendIsNotRepeated(t *testing.T) {
	s := inFlight(t, 1)
	s.g.LeaderChanged(is("bob"))
	s.reply(&nodepb.Refused{Tag: 1, Fault: fault.Quarantined("user")})
	s.write(sendLine(2))
	s.expect(errorLine(1, "unavailable"), errorLine(2, "failed_precondition"))
	s.write(sendLine(1))
	s.expect("bob: send 2 after 0 id 1 …")
}

// The session would otherwise look connected, and attach four times a second.
func TestQuarantinedUsersSessionIsClosed(t *testing.T) {
	s := inFlight(t, 0)
	s.g.Lost(7, "alice")
	s.g.Flush()
	s.trace = nil
	s.reply(&nodepb.Attached{Tag: s.lastAttach(), Error: fault.Quarantined("user")})
	s.expect("close 1013 the user is quarantined…")
}

// A client that has had its subscribed frame may ignore an error, and would never get another post.
func TestSubscriptionOutlastsQuarantine(t *testing.T) {
	s := newFeedScene(t)
	s.update(&nodepb.ChannelUpdate{After: 1, Recheck: true})
	s.trace = nil
	s.channelPage(1, &nodepb.ChannelPage{Fault: fault.Quarantined("channel")})
	s.now = s.now.Add(limits.RetryFor)
	s.sweepAndFlush()
	s.expect()

	s.now = s.now.Add(fault.QuarantineWait)
	s.sweepAndFlush()
	s.expect(reading1)
}
