package session

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/rookery-im/rookery/internal/domain/fault"
	"github.com/rookery-im/rookery/internal/domain/limits"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
)

// readLine is a client's read, with its order for a ref.
func readLine(peer string, order int) string {
	return fmt.Sprintf(`{"ref":%d,"read":{"conversation":{"user":%q},"order":"%d"}}`, order, peer, order)
}

// again re-attaches the session, and clears the trace up to that point.
func (s *scene) again() {
	s.t.Helper()
	s.g.Flush()
	s.trace = nil
	s.reply(&nodepb.Attached{Tag: s.lastAttach(), Session: 5})
}

// The newest read of each conversation is sent again to the next leader, because the client
// will not repeat it.
func TestReadsAreResent(t *testing.T) {
	for _, how := range []string{"taken", "refused by the link", "adrift"} {
		t.Run(how, func(t *testing.T) {
			s := newScene(t, nil)
			s.attach()
			switch how {
			case "refused by the link":
				s.noLeader = true
			case "adrift":
				s.g.LeaderChanged(is("alice"))
			}
			s.trace = nil
			s.write(readLine("bob", 1), readLine("carol", 2), readLine("bob", 3))
			if how == "taken" {
				s.expect("alice: read 1 of bob", "alice: read 2 of carol", "alice: read 3 of bob")
			}
			s.noLeader = false
			s.now = s.now.Add(5 * time.Second)
			s.g.LeaderChanged(is("alice"))
			s.again()
			s.expect("alice: pull after 0", "alice: read 2 of carol", "alice: read 3 of bob")
			s.now = s.now.Add(limits.ReadsKeptFor + time.Second)
			s.g.LeaderChanged(is("alice"))
			s.again()
			s.expect("alice: pull after 0")
		})
	}
}

// Reads are kept however long the shard has no leader.
func TestReadsOutliveALeaderlessPeriod(t *testing.T) {
	s := newScene(t, nil)
	s.attach()
	s.write(readLine("bob", 1))
	s.g.LeaderChanged(is("alice"))
	s.write(readLine("carol", 2))
	s.now = s.now.Add(10 * limits.ReadsKeptFor)
	s.g.readClock()
	s.again()
	s.expect("alice: pull after 0", "alice: read 1 of bob", "alice: read 2 of carol")
}

// An actor that has just attached the session again may be too busy for what follows.
func TestReadsOutliveABusyLeader(t *testing.T) {
	for taken := range 3 { // of the pull and the reads
		s := newScene(t, nil)
		s.attach()
		s.write(readLine("bob", 1), readLine("carol", 2))
		s.g.LeaderChanged(is("alice"))
		s.now = s.now.Add(limits.ReadsKeptFor + time.Second)
		s.g.readClock()
		s.g.Flush()
		users, n := s.g.users, taken
		s.g.users = tell(func(user string, msg nodepb.Input) error {
			if n--; n < 0 {
				return errors.New("busy")
			}
			return users.Tell(user, msg)
		})
		s.reply(&nodepb.Attached{Tag: s.lastAttach(), Session: 5})
		s.g.users = users
		s.now = s.now.Add(retryRefused)
		s.again()
		s.expect("alice: pull after 0", "alice: read 1 of bob", "alice: read 2 of carol")
	}
}

// A read that may have to be sent again keeps its session awake, and no longer
// than that.
func TestReadsKeepAwake(t *testing.T) {
	s := newScene(t, nil)
	s.attach()
	s.reply(&nodepb.Page{Session: 5, End: true})
	s.write(readLine("bob", 1))
	if s.hibernate() {
		t.Error("hibernated with a read")
	}
	s.now = s.now.Add(limits.ReadsKeptFor + time.Second)
	s.g.readClock()
	if !s.hibernate() {
		t.Error("awake without")
	}
}

// A read for which the client got an error is not sent again.
func TestRefusedReadIsNotResent(t *testing.T) {
	s := newScene(t, nil)
	s.attach()
	s.write(readLine("bob", 1), readLine("carol", 2))
	s.reply(&nodepb.Refused{Ref: 1, Fault: fault.New(fault.InvalidArgument, "", "beyond")})
	s.g.LeaderChanged(is("alice"))
	s.again()
	s.expect("alice: pull after 0", "alice: read 2 of carol")
}

// Beyond the limit the session is closed rather than forget a read, because its client repeats the
// reads when it reconnects. That happens only if they might be lost.
func TestMoreReadsThanAreKept(t *testing.T) {
	s := newScene(t, nil)
	s.attach()
	for i := range limits.ReadsKept + 1 {
		s.write(readLine(fmt.Sprintf("u%d", i), 1))
	}
	s.g.LeaderChanged(is("alice"))
	s.again()
	if last := s.trace[len(s.trace)-1]; last != "close 1013 recent reads may have been lost; reconnect and send them again" {
		t.Error(s.trace)
	}
}

// DevicesSeen is repeated until it is accepted: the request that links a device waits for it.
func TestDevicesSeenIsResent(t *testing.T) {
	s := newScene(t, nil)
	s.attach()
	s.noLeader, s.trace = true, nil
	s.reply(&nodepb.Devices{Session: 5, Epoch: 4, Others: []uint32{2}})
	s.expect()
	s.noLeader = false
	s.now = s.now.Add(retryRefused)
	s.g.Flush()
	s.expect("alice: attach 1 acked 0 resumes 5")
	s.reply(&nodepb.Attached{Tag: s.lastAttach(), Session: 5, Epoch: 4, Others: []uint32{2}})
	s.expect("alice: devices seen 4", "alice: pull after 0")
}

// A device may mark as read only what was delivered to it, not what still waits for it. Otherwise
// the receipt would be early.
func TestReadsOnlyWhatItWasGiven(t *testing.T) {
	s := newScene(t, nil)
	s.open()
	s.write(`{"ref":1,"hello":{"token":"good"}}`, `{"ref":2,"read":{"conversation":{"user":"bob"},"order":"3"}}`)
	s.reply(&nodepb.Attached{Session: 5, Cursor: 4, LastSeq: 9})
	m, ok := s.told[len(s.told)-1].(*nodepb.Read)
	if !ok || m.GetWritten() != 4 {
		t.Errorf("told %v, want a read of what was given up to 4", s.told[len(s.told)-1])
	}
}
