package node

import (
	"fmt"
	"slices"
	"testing"
	"time"
)

// endNow is hangUp that does not wait for the next round.
func (c *client) endNow() { c.fakeNode.sessions.Closed(c.conn) }

// ackedTwoOfThree returns just after bert, whose shard n2 leads, has acked. The
// receipt cannot reach anna's shard, so the ack is deferred for as long as possible.
func ackedTwoOfThree(t *testing.T, at string) (s *network, anna, bert *client) {
	s = threeNodes(t)
	anna, bert = s.connect("n1", "anna/1"), s.connect(at, "bert/1")
	anna.send("bert", 1, 2, 3)
	s.runUntilIdle()
	s.inOrder(bert, 1, 3)
	s.full[[2]string{"n2", "n1"}] = true
	bert.write(`{"ack":{"seq":"2"}}`)
	s.runUntilIdle()
	clear(s.full)
	return s, anna, bert
}

// takeOver is like lead, and announces the new leader in the next round.
func (s *network) takeOver(shard uint32, name string) {
	s.lead(shard, name)
	s.nodes[name].router.BecameLeader(shard)
}

func (s *network) onlyTheThird(bert *client) {
	s.t.Helper()
	if got := bert.delivered(); !slices.Equal(got, ids(3, 3)) {
		s.t.Errorf("bert acked two of three, and receives %v; closed with %d", got, bert.closed)
	}
}

// Without a crash, an acked entry is never delivered again. That holds wherever in a
// handover the connection ends, and at whichever node the device returns.
func TestAckOutlivesHandOverAndConnection(t *testing.T) {
	t.Parallel()
	ends := map[string]func(*network, *client){
		"detach is in the open batch": func(s *network, c *client) { c.endNow(); s.runUntilIdle(); s.depose(2, "n2") },
		"detach is on its way":        func(s *network, c *client) { c.endNow(); s.depose(2, "n2") },
		"no leader":                   func(s *network, c *client) { s.depose(2, "n2"); s.runUntilIdle(); c.endNow() },
		"no leader for long":          func(s *network, c *client) { s.depose(2, "n2"); c.endNow(); s.after(8 * time.Second) },
		"the close is not answered": func(s *network, c *client) {
			c.fakeNode.sessions.GoAway(c.conn, 0, nil, false)
			c.fakeNode.ended = nil
			s.depose(2, "n2")
		},
	}
	nodes := []string{"n1", "n2", "n3"}
	for name, end := range ends {
		for _, at := range nodes {
			for _, back := range nodes {
				t.Run(fmt.Sprintf("%s/at %s/back at %s", name, at, back), func(t *testing.T) {
					s, anna, bert := ackedTwoOfThree(t, at)
					end(s, bert)
					s.runUntilIdle()
					s.takeOver(2, "n3")
					s.round()
					s.round()
					s.onlyTheThird(s.connect(back, "bert/1"))
					s.after(time.Second)
					if n := bert.fakeNode.sessions.PendingFinalAcks(); n != 0 {
						t.Errorf("%d cursors are still kept", n)
					}
					if r := anna.got[len(anna.got)-1].GetReceipt(); r.GetDeliveredUpTo() != 2 {
						t.Errorf("anna's receipt is %v", r)
					}
				})
			}
		}
	}
}

// The device reconnects before its node has repeated the cursor.
func TestHelloOvertakesTheRepeatedAck(t *testing.T) {
	s, _, bert := ackedTwoOfThree(t, "n1")
	bert.endNow()
	s.depose(2, "n2")
	s.full[[2]string{"n1", "n3"}] = true
	s.takeOver(2, "n3")
	s.runUntilIdle()
	clear(s.full)
	s.onlyTheThird(s.connect("n1", "bert/1"))
}
