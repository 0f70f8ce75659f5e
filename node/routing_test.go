package node

import (
	"fmt"
	"slices"
	"testing"
	"time"

	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
)

// threeNodes returns a network in which n1 leads shard 1 (anna), n2 shard 2 (bert)
// and n3 shard 3 (carl).
func threeNodes(t *testing.T) *network {
	s := newNetwork(t, "n1", "n2", "n3")
	for shard, name := range []string{1: "n1", 2: "n2", 3: "n3"} {
		if name != "" {
			s.lead(uint32(shard), name)
		}
	}
	s.after(300 * time.Millisecond)
	for _, name := range []string{"anna", "bert", "carl"} {
		s.register(name)
	}
	s.after(300 * time.Millisecond)
	return s
}

func numbers(from, to int) (list []int) {
	for n := from; n <= to; n++ {
		list = append(list, n)
	}
	return list
}

func ids(from, to int) (list []string) {
	for _, n := range numbers(from, to) {
		list = append(list, messageID(n))
	}
	return list
}

// deliver retries and reconnects, as a client does, until every message is
// confirmed.
func (s *network) deliver(c *client, at, to string, from, upTo int) *client {
	s.t.Helper()
	for range 60 {
		var open []int
		for _, n := range numbers(from, upTo) {
			if c.sent[messageID(n)] == 0 {
				open = append(open, n)
			}
		}
		if len(open) == 0 {
			return c
		}
		if c.closed != 0 {
			sent := c.sent
			c = s.connect(at, c.who)
			c.sent = sent
		}
		c.send(to, open...)
		s.after(500 * time.Millisecond)
	}
	s.t.Fatalf("not everything was sent: %v, closed with %d", c.errors, c.closed)
	return nil
}

// inOrder checks that each message arrived once, in the order of sending.
func (s *network) inOrder(c *client, from, upTo int) {
	s.t.Helper()
	if got := c.delivered(); !slices.Equal(got, ids(from, upTo)) {
		s.t.Errorf("%s got %d: %v", c.who, len(got), got)
	}
	for n, f := range c.got {
		if d := f.GetDeliver(); d != nil && messageID(int(d.GetOrder())+from-1) != d.GetId() {
			s.t.Errorf("frame %d: %s has order %d", n, d.GetId(), d.GetOrder())
		}
	}
}

// Neither sender nor recipient is connected to its shard's leader.
func TestUsersAndShardsOnDifferentNodes(t *testing.T) {
	s := threeNodes(t)
	anna, bert := s.connect("n3", "anna/1"), s.connect("n1", "bert/1")
	anna.write(`{"watch":{"users":["bert"]}}`)
	anna.send("bert", numbers(1, 20)...)
	s.runUntilIdle()
	if len(anna.sent) != 20 || len(anna.errors) > 0 {
		t.Fatalf("%d sent, errors %v, closed with %d", len(anna.sent), anna.errors, anna.closed)
	}
	s.inOrder(bert, 1, 20)
	bert.write(fmt.Sprintf(`{"ack":{"seq":"%d"}}`, bert.got[len(bert.got)-1].GetDeliver().GetSeq()))
	s.after(3 * time.Second)
	var receipt, online bool
	for _, f := range anna.got {
		receipt = receipt || f.GetReceipt().GetDeliveredUpTo() == 20
		online = online || f.GetPresence().GetOnline()
	}
	if !receipt || !online {
		t.Errorf("receipt %v, online %v", receipt, online)
	}
}

// The recipient's shard changes leader, and changes back, while sends are in flight. Nothing is
// lost, duplicated or reordered, every send is answered or its connection closed,
// and the recipient's session stays open.
func TestLeaderChangesWhileSendsArePipelined(t *testing.T) {
	for rounds := range 6 {
		t.Run(fmt.Sprint(rounds), func(t *testing.T) {
			s := threeNodes(t)
			anna, bert := s.connect("n3", "anna/1"), s.connect("n1", "bert/1")
			anna.send("bert", numbers(1, 30)...)
			for range rounds {
				s.round()
			}
			anna.send("bert", numbers(31, 40)...)
			s.lead(2, "n3")
			s.round()
			s.depose(2, "n2")
			s.after(5 * time.Second)
			for _, id := range ids(1, 40) {
				if anna.closed == 0 && anna.sent[id] == 0 && anna.errors[id] == "" {
					t.Errorf("%s is not answered", id)
				}
			}
			anna = s.deliver(anna, "n3", "bert", 1, 40)
			s.lead(2, "n1")
			s.depose(2, "n3")
			s.after(time.Second)
			s.deliver(anna, "n3", "bert", 41, 60)
			s.after(time.Second)
			if bert.closed != 0 {
				t.Errorf("bert's session ended with %d", bert.closed)
			}
			s.inOrder(bert, 1, 60)
		})
	}
}

// The leader dies with unanswered requests. Their connection is closed, and the
// client's retries are accepted once.
func TestLeaderDiesBetweenRequestAndResponse(t *testing.T) {
	for rounds := range 4 {
		t.Run(fmt.Sprint(rounds), func(t *testing.T) {
			s := threeNodes(t)
			anna, bert := s.connect("n3", "anna/1"), s.connect("n1", "bert/1")
			anna.send("bert", numbers(1, 10)...)
			for range rounds {
				s.round()
			}
			s.crash("n2")
			s.after(time.Second)
			s.lead(2, "n1")
			s.after(3 * time.Second)
			if anna.closed != 1013 && len(anna.sent)+len(anna.errors) != 10 {
				t.Errorf("closed with %d, %d sent, errors %v", anna.closed, len(anna.sent), anna.errors)
			}
			s.deliver(anna, "n3", "bert", 1, 10)
			s.after(time.Second)
			s.inOrder(bert, 1, 10)
			if bert.closed != 0 {
				t.Errorf("bert's session ended with %d", bert.closed)
			}
		})
	}
}

// A restarted gateway reuses a local connection id. Output for the old connection
// does not reach the new one.
func TestGatewayStartsAgain(t *testing.T) {
	s := threeNodes(t)
	bert, watcher := s.connect("n3", "bert/1"), s.connect("n2", "carl/1")
	watcher.write(`{"watch":{"users":["bert"]}}`)
	s.after(time.Second)
	anna := s.connect("n1", "anna/1")
	s.crash("n3")
	s.lead(3, "n2")
	s.after(500 * time.Millisecond)
	other := s.connect("n3", "anna/1") // displaces the other session of hers
	if other.conn&0xffff != bert.conn&0xffff || other.conn == bert.conn {
		t.Fatalf("connection %x after %x", other.conn, bert.conn)
	}
	s.after(time.Second)
	if anna.closed != 4102 {
		t.Errorf("the session that was displaced ended with %d", anna.closed)
	}
	other.send("bert", 1)
	s.after(2 * time.Second)
	if other.closed != 0 || len(other.delivered()) > 0 || other.sent[messageID(1)] == 0 {
		t.Errorf("closed with %d, got %v, sent %v", other.closed, other.delivered(), other.sent)
	}
	last := true
	for _, f := range watcher.got {
		if p := f.GetPresence(); p != nil {
			last = p.GetOnline()
		}
	}
	if last {
		t.Error("bert is shown online still")
	}
	again := s.connect("n3", "bert/1")
	s.inOrder(again, 1, 1)
}

// While a link is full, requests are definitely refused. Dropped deliveries are
// pulled afterwards.
func TestLinkIsFull(t *testing.T) {
	s := threeNodes(t)
	anna, bert := s.connect("n3", "anna/1"), s.connect("n1", "bert/1")
	s.full[[2]string{"n3", "n2"}] = true
	anna.send("bert", 1, 2)
	s.runUntilIdle()
	if anna.errors[messageID(1)] != "unavailable" || anna.closed != 0 {
		t.Errorf("errors %v, closed with %d", anna.errors, anna.closed)
	}
	clear(s.full)
	s.after(time.Second)
	s.full[[2]string{"n2", "n1"}] = true
	anna = s.deliver(anna, "n3", "bert", 1, 5)
	if got := bert.delivered(); len(got) > 0 {
		t.Fatalf("through a full link: %v", got)
	}
	clear(s.full)
	s.after(time.Second)
	s.inOrder(bert, 1, 5)
	s.deliver(anna, "n3", "bert", 6, 9)
	s.inOrder(bert, 1, 9)
}

// A deposed leader resumes with queued requests. It answers none as leader, and its
// other output is ignored.
func TestStaleLeaderWakes(t *testing.T) {
	s := threeNodes(t)
	anna, bert, carl := s.connect("n3", "anna/1"), s.connect("n1", "bert/1"), s.connect("n3", "carl/1")
	carl.write(`{"watch":{"users":["bert"]}}`)
	s.deliver(anna, "n3", "bert", 1, 5)
	s.nodes["n2"].paused = true
	anna.send("bert", 6, 7)
	s.runUntilIdle()
	s.lead(2, "n1")
	s.after(3 * time.Second)
	if anna.closed != 0 || len(anna.sent) != 7 { // the gateway has repeated both
		t.Fatalf("closed with %d, sent %v", anna.closed, anna.sent)
	}
	anna = s.deliver(anna, "n3", "bert", 6, 10)
	before := len(carl.got)
	if err := s.nodes["n2"].shards[2].Tell("bert", &nodepb.Typing{Origin: &nodepb.Origin{User: "carl", Device: 1}, On: true}); err != nil {
		t.Fatal(err) // it does not know yet
	}
	s.nodes["n2"].paused = false
	s.runUntilIdle()
	s.depose(2, "n2")
	s.after(3 * time.Second)
	if bert.closed != 0 || anna.closed != 0 {
		t.Errorf("bert's session ended with %d, anna's with %d", bert.closed, anna.closed)
	}
	s.inOrder(bert, 1, 10)
	for _, f := range append(carl.got[before:], bert.got...) {
		if p := f.GetPresence(); p != nil && !p.GetOnline() || f.GetTyping() != nil {
			t.Errorf("from a deposed leader: %v", f)
		}
	}
}

// A node that is cut off refuses requests within two seconds, and closes its
// sessions after ten.
func TestCutOff(t *testing.T) {
	s := threeNodes(t)
	anna := s.connect("n3", "anna/1")
	for _, other := range []string{"n1", "n2"} {
		s.cut[[2]string{"n3", other}], s.cut[[2]string{other, "n3"}] = true, true
	}
	s.after(2 * time.Second)
	anna.send("bert", 1)
	s.runUntilIdle()
	if anna.errors[messageID(1)] != "unavailable" {
		t.Errorf("errors %v", anna.errors)
	}
	s.after(7 * time.Second)
	if anna.closed != 0 {
		t.Errorf("closed with %d too soon", anna.closed)
	}
	s.after(2 * time.Second)
	if anna.closed != 1013 {
		t.Errorf("closed with %d", anna.closed)
	}
	if c := s.connect("n3", "anna/1"); c.closed != 1013 {
		t.Errorf("a session began, closed with %d", c.closed)
	}
}

// hangUp closes the connection from the client's side.
func (c *client) hangUp() { c.fakeNode.ended = append(c.fakeNode.ended, c.conn) }

// An attach waits in a broken link while the device reconnects elsewhere. Whenever
// it arrives, it does not displace the newer session.
func TestHelloComesLate(t *testing.T) {
	for _, leaderChanges := range []bool{false, true} {
		t.Run(fmt.Sprint("the leader changes ", leaderChanges), func(t *testing.T) {
			s := threeNodes(t)
			s.cut[[2]string{"n1", "n2"}] = true
			bert := s.connect("n1", "bert/1")
			bert.hangUp()
			s.runUntilIdle()
			s.after(time.Second)
			bert = s.connect("n3", "bert/1")
			anna := s.deliver(s.connect("n3", "anna/1"), "n3", "bert", 1, 3)
			if leaderChanges {
				// The same node leads again, and receives the delayed request first.
				s.depose(2, "n2")
				s.lead(2, "n2")
			}
			delete(s.cut, [2]string{"n1", "n2"})
			s.after(3 * time.Second)
			anna = s.deliver(anna, "n3", "bert", 4, 6)
			s.after(time.Second)
			if bert.closed != 0 {
				t.Errorf("closed with %d", bert.closed)
			}
			s.inOrder(bert, 1, 6)
			// A hello that is not late takes one round trip, at any node, and
			// the device has one session.
			second := s.connect("n1", "bert/1")
			if second.got[0].GetWelcome() == nil || bert.closed != 4102 {
				t.Errorf("got %v; the one before is closed with %d", second.got, bert.closed)
			}
			s.deliver(anna, "n3", "bert", 7, 7)
			if n := len(bert.delivered()); n != 6 {
				t.Errorf("%d delivered to the session that was displaced", n)
			}
		})
	}
}

// The leader dies before it has applied a read. The reader's connection stays open,
// and the sender still gets the receipt.
func TestReadOutlivesOwner(t *testing.T) {
	for rounds := range 4 {
		t.Run(fmt.Sprint(rounds), func(t *testing.T) {
			s := threeNodes(t)
			bert := s.connect("n1", "bert/1")
			anna := s.deliver(s.connect("n3", "anna/1"), "n3", "bert", 1, 3)
			bert.write(`{"read":{"conversation":{"user":"anna"},"order":"3"}}`)
			for range rounds {
				s.round()
			}
			s.crash("n2")
			s.after(time.Second)
			s.lead(2, "n3")
			s.after(3 * time.Second)
			var read uint64
			for _, f := range anna.got {
				read = max(read, f.GetReceipt().GetReadUpTo())
			}
			if read != 3 || bert.closed != 0 {
				t.Errorf("read up to %d; bert's session ended with %d", read, bert.closed)
			}
		})
	}
}
