package sim

import (
	"fmt"
	"slices"
	"testing"
	"testing/cryptotest"

	"github.com/rookery-im/rookery/e2e/history"
	"github.com/rookery-im/rookery/internal/domain/limits"
	clientpb "github.com/rookery-im/rookery/proto/rookery/client/v1"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
)

// work is what three nodes do together. An entry counts once for each replica. Gossip is left out,
// as are the headers and acknowledgements of the links.
type work struct{ entries, syncs, raftMessages, writes, bytes, rounds float64 }

// recordedWork is the work as it was last counted: of one direct message with its acks, receipts
// and half a read, of a visit, or of an idle minute. Lower a figure when a change has lowered it.
var recordedWork = map[string]work{
	"light": {9.16, 3.33, 23.0, 8.74, 2690, 15.1},
	"heavy": {3.54, 2.51, 5.5, 6.23, 1878, 10.2},
	"visit": {2.41, 1.21, 18.6, 8.75, 750, 11.9},
	"idle":  {0.00, 0.00, 52000.0, 2480.00, 235778, 3923.0},
}

// A clock is too noisy to show that a change has added a tenth to a cluster's work. Counts are not.
func TestCostsOfACluster(t *testing.T) {
	c := newCensus(t)
	c.compare("light", c.chat(100, 600))
	t.Logf("slowest receipts: delivered %d ms, read %d ms", c.slowestDelivered/millisecond, c.slowestRead/millisecond)
	if slowest := max(c.slowestDelivered, c.slowestRead); slowest > 310*millisecond {
		t.Errorf("a receipt took %d ms", slowest/millisecond)
	}
	if slowest := slices.Max(c.waits); slowest > 4*millisecond {
		t.Errorf("a sent or a delivery took %d µs, so it has waited for a timer", slowest)
	}
	c.compare("heavy", c.chat(2000, 4000))

	c.run(5 * second)
	c.work = work{}
	c.run(60 * second)
	c.compare("idle", c.work)

	c.syncTime = 20 * millisecond
	for _, load := range []struct {
		rate, messages int
		mostSyncs      float64
	}{{1, 15, 1.2}, {400, 600, 3}} {
		c.chat(load.rate, load.messages)
		slices.Sort(c.waits)
		inARow := float64(c.waits[len(c.waits)/2]) / float64(c.syncTime)
		t.Logf("at %d a second, a message waits for %.1f syncs in a row", load.rate, inARow)
		if inARow > load.mostSyncs {
			t.Errorf("that is more than %.1f", load.mostSyncs)
		}
	}
}

// A phone in a pocket connects, finds nothing, and leaves again.
func TestCostsOfAVisit(t *testing.T) {
	const rate, visits, stay = 100, 600, 2 * second
	c := newCensus(t)
	w := c.world
	leave := func(d *device) {
		if !d.drained {
			t.Errorf("%v has not got in", d)
		}
		d.socket.hangUp()
		d.socket = nil
	}
	for _, d := range w.devices[:visits] {
		leave(d)
	}
	c.run(2 * second)

	c.work = work{}
	var at micros
	for _, d := range w.devices[:visits] {
		at += micros(w.random.ExpFloat64() * float64(second) / rate)
		w.after(at, d.connect)
		w.after(at+stay, func() { leave(d) })
	}
	c.run(at + stay + second/2)
	c.compare("visit", c.per(visits))
}

// hop is how long anything takes from one machine to another during a census.
const hop = 200 * microsecond

// census counts the work of a world without faults, whose devices behave as in `rookery bench phones`.
type census struct {
	t        *testing.T
	world    *world
	syncTime micros

	work
	written map[[2]int]micros // when each link was last written

	sentAt, deliveredAt           map[history.Device]micros // of each device's last message
	waits                         []micros                  // for each sent and each delivery
	slowestDelivered, slowestRead micros                    // from the ack or the read to its receipt
	ackAt                         map[*device]micros
	turn                          int
}

// When a device acks a message, acks a receipt, and reads a message.
const (
	ackAfter        = 50 * millisecond
	ackReceiptAfter = second
	readAfter       = 250 * millisecond
)

func newCensus(t *testing.T) *census {
	const seed, users = 1, 2000 // this seed gives each node one loop
	cryptotest.SetGlobalRandom(t, seed)
	w := newWorld(seed, false, func(s *shape) { *s = shape{nodes: 3, shards: 64, mailbox: limits.MailboxEntries} })
	c := censusOf(t, w)
	c.start()

	for i := range users {
		d := newDevice(w, history.Device{User: fmt.Sprint("user", i), N: 1}, []string{fmt.Sprint("user", (i+users/2)%users)})
		w.devices = append(w.devices, d)
		register := &nodepb.Ask{User: d.me.User, Body: &nodepb.Ask_Register{Register: &nodepb.Register{Name: d.me.User, Password: "p"}}}
		link := &nodepb.Ask{User: d.me.User, Body: &nodepb.Ask_LinkDevice{LinkDevice: &nodepb.LinkDevice{Name: "d", Password: "p"}}}
		w.call(register, func(*nodepb.Answer) { w.call(link, func(*nodepb.Answer) { d.connect() }) })
	}
	c.run(5 * second)
	return c
}

func censusOf(t *testing.T, w *world) *census {
	w.healed = true
	w.census = &census{
		t: t, world: w, syncTime: 300 * microsecond, written: map[[2]int]micros{}, ackAt: map[*device]micros{},
		sentAt: map[history.Device]micros{}, deliveredAt: map[history.Device]micros{},
	}
	return w.census
}

// start starts the nodes, and lets them elect their leaders.
func (c *census) start() {
	for _, n := range c.world.nodes[1:] {
		n.start()
		c.t.Cleanup(n.system.Close)
	}
	c.run(5 * second)
}

func (c *census) run(d micros) {
	if !c.world.until(d, nil) {
		c.t.Fatal(c.world.faults)
	}
}

// chat sends messages at random times, and returns the work of one.
func (c *census) chat(rate, messages int) work {
	w := c.world
	c.work, c.waits = work{}, nil
	var at micros
	for range messages {
		at += micros(w.random.ExpFloat64() * float64(second) / float64(rate))
		w.after(at, c.send)
	}
	c.run(at + 3*ackReceiptAfter/2)

	if len(c.waits) != 2*messages {
		c.t.Fatalf("%d messages made %d sents and deliveries", messages, len(c.waits))
	}
	return c.per(float64(messages))
}

// per divides the work that has been counted.
func (c *census) per(n float64) work {
	return work{c.entries / n, c.syncs / n, c.raftMessages / n, c.writes / n, c.bytes / n, c.rounds / n}
}

func (c *census) send() {
	d := c.world.devices[c.turn%len(c.world.devices)]
	c.turn++
	c.sentAt[d.me] = c.world.now
	send := &clientpb.Send{Id: c.world.newID(), To: with(d.peers[0]), Kind: clientpb.Kind_TEXT, Payload: make([]byte, 100)}
	d.say(&clientpb.ClientFrame{Ref: 1, Body: &clientpb.ClientFrame_Send{Send: send}})
}

// see reacts to what a device has received.
func (c *census) see(d *device, e history.Event) {
	w := c.world
	switch e := e.(type) {
	case history.Sent:
		c.waits = append(c.waits, w.now-c.sentAt[d.me])
	case history.Delivered:
		c.waits, c.deliveredAt[e.From] = append(c.waits, w.now-c.sentAt[e.From]), w.now
		c.ackWithin(d, ackAfter)
		if read := (&clientpb.Read{Conversation: with(e.Peer), Order: e.Order}); w.chance(2) {
			w.after(readAfter, func() { d.say(&clientpb.ClientFrame{Body: &clientpb.ClientFrame_Read{Read: read}}) })
		}
	case history.Receipt:
		if took := w.now - c.deliveredAt[d.me]; e.Read == e.Delivered {
			c.slowestRead = max(c.slowestRead, took-readAfter)
		} else {
			c.slowestDelivered = max(c.slowestDelivered, took-ackAfter)
		}
		c.ackWithin(d, ackReceiptAfter)
	}
}

func (c *census) ackWithin(d *device, wait micros) {
	w, at := c.world, c.world.now+wait
	if planned, ok := c.ackAt[d]; ok && planned <= at {
		return
	}
	c.ackAt[d] = at
	w.at(at, func() {
		if c.ackAt[d] == at {
			delete(c.ackAt, d)
			d.say(&clientpb.ClientFrame{Body: &clientpb.ClientFrame_Ack{Ack: &clientpb.Ack{Seq: d.stored}}})
		}
	})
}

// count adds to the work. c is nil in a world with faults.
func (c *census) count(more work) {
	if c != nil {
		c.work = work{
			c.entries + more.entries, c.syncs + more.syncs, c.raftMessages + more.raftMessages,
			c.writes + more.writes, c.bytes + more.bytes, c.rounds + more.rounds,
		}
	}
}

// countWrite counts one write for all that a node sends to another in one round.
func (c *census) countWrite(from, to int) {
	if link := [2]int{from, to}; c != nil && c.written[link] != c.world.now {
		c.written[link] = c.world.now
		c.writes++
	}
}

func (c *census) compare(name string, got work) {
	c.t.Helper()
	c.t.Logf("%q: {%.2f, %.2f, %.1f, %.2f, %.0f, %.1f},", name, got.entries, got.syncs, got.raftMessages, got.writes, got.bytes, got.rounds)
	was := recordedWork[name]
	for what, n := range map[string][2]float64{
		"entries": {got.entries, was.entries}, "syncs": {got.syncs, was.syncs}, "Raft messages": {got.raftMessages, was.raftMessages},
		"writes": {got.writes, was.writes}, "bytes": {got.bytes, was.bytes}, "rounds": {got.rounds, was.rounds},
	} {
		if n[0] > 1.05*n[1] {
			c.t.Errorf("%s: %.2f %s are over 5%% more than the recorded %.2f. Remove the new work, or raise the figure in "+
				"recordedWork and say why in the commit", name, n[0], what, n[1])
		}
	}
}
