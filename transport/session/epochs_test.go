package session

import (
	"strings"
	"testing"

	"github.com/rookery-im/rookery/internal/domain/fault"
	"github.com/rookery-im/rookery/internal/domain/limits"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
)

func epochSendLine(id byte, epoch string) string {
	return strings.Replace(groupSendLine(id), `"to":`, `"epoch":"`+epoch+`","to":`, 1)
}

func TestEpochNeedsAGroup(t *testing.T) {
	s := newGroupScene(t, nil)
	s.write(strings.Replace(epochSendLine(1, "7"), `"group":"g_1"`, `"user":"bob"`, 1), epochSendLine(2, "7"))
	s.expect("g_1: send 1 after 0 id 2 others []", errorLine(1, "invalid_argument"))
	if m := s.told[len(s.told)-1].(*nodepb.Send); m.GetEpoch() != 7 {
		t.Errorf("the group got %v", m)
	}
}

// No send overtakes one with a stale epoch, even if the gateway was repeating them after a change
// of leader. The client can send all of them again.
func TestStaleEpochHoldsUpLaterSends(t *testing.T) {
	s := newGroupScene(t, nil)
	s.write(epochSendLine(1, "7"))
	s.reply(&nodepb.Refused{Tag: 1, Fault: fault.LeaderChanged()})
	s.write(epochSendLine(2, "8"))
	s.retryAfter(limits.RetryEvery)
	s.expect("g_1: send 1 after 0 id 1 …", "g_1: send 1 after 0 id 1 …", "g_1: send 2 after 1 id 2 …")

	s.reply(&nodepb.Refused{Tag: 1, Fault: fault.MembersChanged(true)})
	s.write(epochSendLine(3, "8"))
	s.reply(&nodepb.Refused{Tag: 2, Fault: outOfOrderFault()})
	s.retryAfter(limits.RetryEvery)
	s.expect(errorLine(1, "failed_precondition"), errorLine(3, "failed_precondition"), errorLine(2, "failed_precondition"))

	s.write(epochSendLine(1, "8"), epochSendLine(2, "8"), epochSendLine(3, "8"))
	s.expect("g_1: send 3 after 0 id 1 …", "g_1: send 4 after 3 id 2 …", "g_1: send 5 after 4 id 3 …")
}
