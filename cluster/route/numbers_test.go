package route

import (
	"testing"

	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	wirepb "github.com/rookery-im/rookery/proto/rookery/wire/v1"
)

// A gateway returns with another number while this node's view is old. The next holder of its
// first number is still heard, and gets nothing that was meant for the gateway.
func TestNumberChangesHands(t *testing.T) {
	s, x := newFakeNode()
	var base uint64
	x.cfg.Base = func(uint16) uint64 { return base }
	hear := func(incarnation uint64) {
		heartbeat, _ := (&wirepb.Heartbeat{Incarnation: incarnation, Seq: 1}).MarshalVTStrict()
		requests, _ := (&wirepb.Requests{Incarnation: incarnation}).MarshalVTStrict()
		x.Receive(KindHeartbeat, "2", heartbeat)
		x.Receive(KindRequests, "2", requests)
	}
	hear(7)
	hear(9<<32 + 7)
	base = 8 << 32
	hear(base + 1)
	last, next := NewIDPrefix(2, 7).Connection(9), NewIDPrefix(2, base+1).Connection(9)
	if len(s.evicted) != 1 || !x.stale(last) || x.stale(next) {
		t.Fatalf("%d evictions, at incarnation %x", len(s.evicted), x.directory.Incarnation(2))
	}
	for want, conn := range []Conn{last, next} {
		x.Deliver(1, conn, &nodepb.Sent{})
		if x.Flush(); len(s.sent[KindDeliveries]) != want {
			t.Errorf("%s: %d deliveries", Name(conn), len(s.sent[KindDeliveries]))
		}
	}
}
