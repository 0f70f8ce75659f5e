package costs

import (
	"fmt"
	"math/rand/v2"
	"net/netip"
	"slices"
	"testing"
	"time"

	"github.com/rookery-im/rookery/bench/load/wire"
	"github.com/rookery-im/rookery/internal/domain/frames"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
	"github.com/rookery-im/rookery/transport/session"
)

const (
	users = 1000
	tick  = 10 * time.Millisecond

	// When a device acks a message, acks a receipt, and reads.
	ackAfter        = 50 * time.Millisecond
	ackReceiptAfter = time.Second
	readAfter       = 250 * time.Millisecond
)

// town is the users, each with one connected device, whose index is its connection's id less one. Once
// they are connected it allocates nothing, so that it adds nothing to the counts.
type town struct {
	node    *node
	devices []device
	ticks   int

	sent, delivered, receipts int

	// For reuse.
	frame         wire.Frame
	out, id, text []byte
}

type device struct {
	name    string
	account uint64
	seq     uint64
	ackAt   time.Time // zero if it owes no ack

	chat      *chat // from which it gets its next message
	readOrder uint64
	readAt    time.Time // zero if it owes no read
}

// chat is a device that sends, and those that receive.
type chat struct {
	from       int
	to, shown  string // the conversation, for the sender and for the recipients
	recipients []int
	isRead     bool
}

func newTown(t *testing.T, hibernateAfter time.Duration) *town {
	w := &town{devices: make([]device, users), text: make([]byte, 100), id: []byte("00000000-0000-7000-8000-000000000000")}
	w.node = newNode(t, hibernateAfter, w)
	for i := range w.devices {
		d := &w.devices[i]
		d.name, d.account = fmt.Sprintf("+49151%07d", i), uint64(w.node.now.UnixMilli())
		w.node.ask(d.name, &nodepb.Ask{Body: &nodepb.Ask_Register{Register: &nodepb.Register{}}})
		w.node.ask(d.name, &nodepb.Ask{Body: &nodepb.Ask_LinkDevice{LinkDevice: &nodepb.LinkDevice{}}})
		w.node.sessions.Opened(uint64(i+1), netip.Addr{}, frames.Protobuf, "")
		w.write(i, wire.AppendHello(w.out[:0], d.name, "costs", 0))
	}
	w.node.settle()
	return w
}

// directChats gives each user one contact, who sends half a pass earlier or later.
func (w *town) directChats() (chats []chat) {
	for from, d := range w.devices {
		to := (from + users/2) % users
		chats = append(chats, chat{from: from, to: w.devices[to].name, shown: d.name, recipients: []int{to}, isRead: from%2 == 0})
	}
	return chats
}

// groupChats divides the users into groups of a size.
func (w *town) groupChats(size int) (chats []chat) {
	for members := range slices.Chunk(rand.New(rand.NewPCG(1, uint64(size))).Perm(users), size) {
		id, owner := fmt.Sprintf("g_%013d%013d", size, len(chats)), w.devices[members[0]]
		create := &nodepb.CreateGroup{}
		for _, i := range members {
			d := w.devices[i]
			w.node.ask(d.name, &nodepb.Ask{Asker: owner.name, Body: &nodepb.Ask_ReserveGroup{ReserveGroup: &nodepb.ReserveGroup{Group: id}}})
			if d.name != owner.name {
				create.Members = append(create.Members, &storepb.GroupMember{User: d.name, Account: d.account})
			}
		}
		request := &nodepb.GroupRequest{Account: owner.account, Body: &nodepb.GroupRequest_Create{Create: create}}
		w.node.ask(id, &nodepb.Ask{Asker: owner.name, Body: &nodepb.Ask_Group{Group: request}})
		chats = append(chats, chat{from: members[0], to: id, shown: id, recipients: members[1:], isRead: len(chats)%2 == 0})
	}
	return chats
}

// send sends a message with an id that is higher than all earlier ones, as those of the SDKs are.
func (w *town) send(c *chat) {
	for _, i := range c.recipients {
		w.devices[i].chat = c
	}
	w.sent++
	for digit, n := 7, w.sent; n > 0; digit, n = digit-1, n/10 {
		w.id[digit] = '0' + byte(n%10)
	}
	w.write(c.from, wire.AppendSend(w.out[:0], w.id, c.to, w.text))
}

func (w *town) write(device int, frame []byte) {
	w.out = frame
	w.node.sessions.Message(uint64(device+1), frames.Protobuf, frame)
}

// tick lets one tick pass.
func (w *town) tick() {
	n := w.node
	n.now, w.ticks = n.now.Add(tick), w.ticks+1
	isDue := func(at time.Time) bool { return !at.IsZero() && !at.After(n.now) }
	for i := range w.devices {
		d := &w.devices[i]
		if isDue(d.ackAt) {
			d.ackAt = time.Time{}
			w.write(i, wire.AppendAck(w.out[:0], d.seq))
		}
		if isDue(d.readAt) {
			d.readAt = time.Time{}
			w.write(i, wire.AppendRead(w.out[:0], d.chat.shown, d.readOrder))
		}
	}

	for _, g := range n.groups {
		g.Tick()
	}
	if w.ticks%25 == 0 {
		n.sessions.Sweep()
	}
	n.settle()
}

// Send implements session.Conns.
func (w *town) Send(conn uint64, data []byte) {
	for len(data) > 0 {
		body, rest, err := wire.Next(data)
		w.node.check(err)
		w.node.check(wire.Decode(body, &w.frame))
		w.receive(&w.devices[conn-1], &w.frame)
		data = rest
	}
}

func (w *town) receive(d *device, f *wire.Frame) {
	now := w.node.now
	ackWithin := func(wait time.Duration) {
		if d.seq = f.Seq; d.ackAt.IsZero() || d.ackAt.After(now.Add(wait)) {
			d.ackAt = now.Add(wait)
		}
	}
	switch f.Kind {
	case wire.Deliver:
		w.delivered++
		ackWithin(ackAfter)
		if d.chat.isRead {
			d.readOrder, d.readAt = f.Order, now.Add(readAfter)
		}
	case wire.Receipt:
		w.receipts++
		ackWithin(ackReceiptAfter)
	case wire.GroupEvent:
		ackWithin(ackAfter)
	case wire.Error:
		w.node.t.Fatalf("%s: %s", d.name, f.Message)
	default:
	}
}

func (w *town) Pending(uint64) int                                      { return 0 }
func (w *town) Read(uint64, session.Reading)                            {}
func (w *town) Admit(uint64, time.Duration, time.Time, session.Arrival) {}

func (w *town) Close(conn uint64, code uint16, reason string) {
	w.node.t.Fatalf("connection %d was closed with %d: %s", conn, code, reason)
}

// Identify implements session.Verifier. A token is its user's name.
func (w *town) Identify(token string) (session.Identity, error) {
	return session.Identity{User: token, Device: 1, Expires: w.node.now.Add(time.Hour)}, nil
}
