package route

import (
	"errors"
	"testing"

	"github.com/rookery-im/rookery/internal/domain/fault"
	"github.com/rookery-im/rookery/internal/domain/limits"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
)

// twoLoops returns a Hub whose second loop leads the shard of every user, and what each loop got.
func twoLoops() (h *Hub, gateway, shard *fakeNode) {
	gateway, x := newFakeNode()
	shard, y := newFakeNode()
	cfg := x.cfg
	cfg.ShardOf = func(string) uint32 { return 1 }
	h = NewHub(cfg, []Loop{{Local: x.cfg.Local, Wake: func() {}}, {Local: y.cfg.Local, Wake: func() {}}}, 2)
	for i, r := range []*Router{x, y} {
		h.Port(i).Bind(struct {
			Receiver
			Sessions
		}{r.cfg.Receiver, r.cfg.Sessions}, nil)
	}
	h.Port(1).BecameLeader(1)
	return h, gateway, shard
}

// A loop that does not run must not make the others use unbounded memory.
func TestLoopQueuesAreBounded(t *testing.T) {
	h, gateway, shard := twoLoops()
	const fit = limits.LoopQueueBytes >> 20
	big, conn := make([]byte, 1<<20), h.router.cfg.Prefix.Connection(1)
	for i := range fit + 1 {
		if err := h.Port(0).Tell("bob", &nodepb.Send{Payload: big}); (err != nil) != (i == fit) {
			t.Fatalf("send %d: %v", i, err)
		}
	}
	if h.Port(1).Dispatch(); len(shard.told) != fit {
		t.Errorf("the shard got %d sends", len(shard.told))
	}
	for range 2*fit + 1 {
		h.Port(1).Output(1).Deliver(conn, &nodepb.Kick{Reason: string(big)})
	}
	gateway.leaderChanges = 0
	h.Port(0).Dispatch()
	h.Port(0).Dispatch()
	if len(gateway.delivered) != 2*fit || gateway.leaderChanges != 1 {
		t.Errorf("the sessions got %d deliveries, and attached again %d times", len(gateway.delivered), gateway.leaderChanges)
	}
}

// A session that has not heard of a leader change must not send as if it were attached.
func TestSendsWaitForQueuedLeaderChanges(t *testing.T) {
	h, _, _ := twoLoops()
	h.With(func(x *Router) { x.changed[1] = true })
	if err := h.Port(0).Tell("bob", &nodepb.Send{}); !errors.Is(err, fault.ErrLeaderChanged) {
		t.Errorf("before the sessions know: %v", err)
	}
	h.Port(0).Dispatch()
	if err := h.Port(0).Tell("bob", &nodepb.Send{}); err != nil {
		t.Errorf("afterwards: %v", err)
	}
}

// Requests from other nodes wait before a loop's queue, where its Raft messages can overtake them.
func TestHubReportsALoopThatIsBehind(t *testing.T) {
	h, _, _ := twoLoops()
	batch := peerMessages()[KindRequests][0]
	for range limits.LoopBacklog {
		h.Receive(KindRequests, "2", batch)
	}
	before := h.Behind()
	if h.Port(1).Dispatch(); !before || h.Behind() {
		t.Errorf("behind: %v before its round, %v after", before, h.Behind())
	}
}

// A loop slows its disconnects by the queues of the others, and never by its own.
func TestPortReportsTheBacklogOfOtherLoops(t *testing.T) {
	h, _, _ := twoLoops()
	h.Port(0).Dispatch()
	h.Port(1).Dispatch()
	for range 5 {
		if err := h.Port(0).Tell("alice", &nodepb.Detach{}); err != nil {
			t.Fatal(err)
		}
	}
	ofSender, ofReceiver := h.Port(0).OthersBacklog(), h.Port(1).OthersBacklog()
	if h.Port(1).Dispatch(); ofSender != 5 || ofReceiver != 0 || h.Port(0).OthersBacklog() != 0 {
		t.Errorf("the sender saw %d, the receiver %d, and the sender %d after the round", ofSender, ofReceiver, h.Port(0).OthersBacklog())
	}
}
