package session

import (
	"testing"
	"time"

	"github.com/rookery-im/rookery/internal/domain/frames"
	"github.com/rookery-im/rookery/internal/domain/limits"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
)

// endAt runs a whole session that ends with the given cursor.
func (s *scene) endAt(cursor uint64) {
	s.open()
	s.write(`{"hello":{"token":"good"}}`)
	s.reply(&nodepb.Attached{Session: 5, Cursor: cursor})
	s.g.Closed(7)
	s.trace, s.told = nil, nil
}

func (s *scene) flushFor(d time.Duration) {
	for range d / retryRefused {
		s.now = s.now.Add(retryRefused)
		s.g.Flush()
	}
}

// The response to an earlier session of the device does not confirm a later one.
func TestCursorIsRepeatedUntilDurable(t *testing.T) {
	s := newScene(t, nil)
	s.endAt(3)
	s.endAt(4)
	s.reply(&nodepb.Detached{User: "alice", Device: 1, Acked: 3})
	s.flushFor(retryRefused) // the response may take this long
	s.expect()
	s.flushFor(retryRefused)
	s.expect("alice: detach")
	s.g.LeaderChanged(func(string) bool { return true })
	if !s.g.Due() {
		t.Error("the loop may wait, though the leader has changed")
	}
	s.g.Flush()
	s.expect("alice: detach")
	for _, m := range s.told {
		if d := m.(*nodepb.Detach); d.GetAcked() != 4 || !d.GetAgain() {
			t.Errorf("sent %v", d)
		}
	}
	s.reply(&nodepb.Detached{User: "alice", Device: 1, Acked: 4})
	s.flushFor(limits.FinalAckRetry)
	s.expect()
}

// Without responses, final acks are bounded in time and in number.
func TestFinalAcksAreBounded(t *testing.T) {
	s := newScene(t, nil)
	s.endAt(3)
	s.flushFor(limits.FinalAckRetry)
	if len(s.told) != 9 || s.g.PendingFinalAcks() != 0 { // after 1/2, 1 and 2 s, then every 2 s
		t.Errorf("sent again %d times, %d are left", len(s.told), s.g.PendingFinalAcks())
	}
	for device := range uint32(limits.FinalAcks + 1) {
		s.g.markClosing(&session{user: "alice", device: device, cursor: 1, ackedLately: true})
	}
	s.told = nil
	s.now = s.now.Add(firstRetry)
	s.g.Flush()
	if len(s.told) != limits.Resubscriptions || s.g.PendingFinalAcks() != limits.FinalAcks {
		t.Errorf("%d sent in a round, %d are kept", len(s.told), s.g.PendingFinalAcks())
	}
}

// When all connections of a large node end, the few cursors that may not be durable must still be repeated.
func TestIdleSessionsLeaveSpaceForFinalAcks(t *testing.T) {
	s := newScene(t, nil)
	s.attach()
	for device := range uint32(limits.FinalAcks) {
		s.g.markClosing(&session{user: "idle", device: device, cursor: 1})
	}
	s.g.table.find(7).written = 3
	s.g.Message(7, frames.JSON, []byte(`{"ack":{"seq":"3"}}`))
	s.g.Closed(7)
	if cursor := s.g.finalCursor(deviceKey{"alice", 1}); cursor != 3 {
		t.Errorf("the cursor %d is kept, among %d", cursor, s.g.PendingFinalAcks())
	}
}
