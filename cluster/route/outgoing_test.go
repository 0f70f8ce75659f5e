package route

import (
	"testing"

	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
)

// A gateway that is cut off closes all its sessions. A user whose Detach it dropped would stay online.
func TestDetachesOfALargeNodeAreKept(t *testing.T) {
	const sessions = 100_000
	s, x := newFakeNode()
	x.directory.Heartbeat(Heartbeat{Node: 2, Incarnation: 7, Seq: 1, Leads: []Lead{{4, 5}}}, s.now)
	s.full = true
	for i := range uint64(sessions) {
		if err := x.Tell("bob", &nodepb.Detach{Origin: &nodepb.Origin{Conn: NewIDPrefix(1, 3).Connection(9), User: "bob"}, Acked: i}); err != nil {
			t.Fatal(err)
		}
	}
	x.Flush()
	s.full = false
	for range 10 {
		x.Flush()
	}

	var next uint64
	for _, batch := range s.sent[KindRequests] {
		for _, req := range x.decodeOwn(batch) {
			if req.GetDetach().GetAcked() == next {
				next++
			}
		}
	}
	if next != sessions {
		t.Errorf("%d of %d were sent in order", next, sessions)
	}
}
