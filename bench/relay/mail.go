package relay

import (
	"errors"
	"fmt"
	"slices"

	"github.com/rookery-im/rookery/internal/domain/frames"
	"github.com/rookery-im/rookery/internal/domain/ident"
	clientpb "github.com/rookery-im/rookery/proto/rookery/client/v1"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
	"github.com/rookery-im/rookery/transport/poll"
)

// Device is the number of each user's only device. Its token is the user's name.
const Device = 1

// mail turns the clients' frames into the frames that answer them, without I/O.
type mail struct {
	users    map[string]*user
	answered []*user // those with output
	now      uint64  // Unix ms of this round
}

type user struct {
	name    string
	conn    poll.ID // 0 while offline
	out     []byte  // frames of this round
	seq     uint64
	unacked []*storepb.Entry
	chats   map[string]*chat // by sender
}

// chat holds the orders of what one user has sent to another.
type chat struct {
	sender                 *user
	order, delivered, read uint64
}

func (m *mail) user(name string) *user {
	u := m.users[name]
	if u == nil {
		u = &user{name: name, chats: map[string]*chat{}}
		m.users[name] = u
	}
	return u
}

// output returns the user's frames of this round. The caller appends to them, and stores the result.
func (m *mail) output(u *user) []byte {
	if len(u.out) == 0 {
		m.answered = append(m.answered, u)
	}
	return u.out
}

// hello moves a user to a connection, and sends what has waited.
func (m *mail) hello(conn poll.ID, h *clientpb.Hello) (*user, error) {
	u := m.user(h.GetToken())
	u.conn, u.out = conn, u.out[:0]
	err := errors.Join(
		m.ack(u, h.GetAcked()),
		m.frame(u, &clientpb.ServerFrame{Body: &clientpb.ServerFrame_Welcome{Welcome: &clientpb.Welcome{User: u.name}}}),
	)
	for _, e := range u.unacked {
		err = errors.Join(err, m.entry(u, e))
	}
	drained := &clientpb.ServerFrame{Body: &clientpb.ServerFrame_Drained{Drained: &clientpb.Drained{Seq: u.seq}}}
	return u, errors.Join(err, m.frame(u, drained))
}

// take handles a frame that follows the hello.
func (m *mail) take(u *user, f *clientpb.ClientFrame) error {
	switch body := f.GetBody().(type) {
	case *clientpb.ClientFrame_Send:
		return m.send(u, body.Send)
	case *clientpb.ClientFrame_Ack:
		return m.ack(u, body.Ack.GetSeq())
	case *clientpb.ClientFrame_Read:
		return m.read(u, body.Read)
	}
	return fmt.Errorf("only send, ack and read may follow hello, not %T", f.GetBody())
}

func (m *mail) send(from *user, s *clientpb.Send) error {
	id, err := ident.ParseMessageID(s.GetId())
	if err != nil {
		return err
	}
	to := m.user(s.GetTo().GetUser())
	c := to.chats[from.name]
	if c == nil {
		c = &chat{sender: from}
		to.chats[from.name] = c
	}
	c.order++

	from.out, err = frames.AppendSent(m.output(from), frames.Protobuf, 0, id, to.name, &nodepb.Sent{Order: c.order, Time: m.now})
	if err != nil {
		return err
	}
	return m.post(to, &storepb.Entry{Body: &storepb.Entry_Message{Message: &storepb.Message{
		Id: id[:], From: from.name, Device: Device, Peer: from.name, Order: c.order, Time: m.now, Kind: uint32(s.GetKind()), Payload: s.GetPayload(),
	}}})
}

func (m *mail) ack(u *user, seq uint64) (err error) {
	n := 0
	for ; n < len(u.unacked) && u.unacked[n].GetSeq() <= seq; n++ {
		if message := u.unacked[n].GetMessage(); message != nil {
			c := u.chats[message.GetFrom()]
			c.delivered = message.GetOrder()
			err = errors.Join(err, m.receipt(u, c))
		}
	}
	u.unacked = slices.Delete(u.unacked, 0, n)
	return err
}

func (m *mail) read(u *user, r *clientpb.Read) error {
	c := u.chats[r.GetConversation().GetUser()]
	if c == nil || r.GetOrder() <= c.read {
		return nil
	}
	c.read = r.GetOrder()
	return m.receipt(u, c)
}

func (m *mail) receipt(by *user, c *chat) error {
	receipt := &storepb.Receipt{Peer: by.name, By: by.name, Delivered: c.delivered, Read: c.read}
	return m.post(c.sender, &storepb.Entry{Body: &storepb.Entry_Receipt{Receipt: receipt}})
}

// post keeps an entry until its ack, and sends it if the user is connected.
func (m *mail) post(u *user, e *storepb.Entry) error {
	u.seq++
	e.Seq = u.seq
	u.unacked = append(u.unacked, e)
	if u.conn == 0 {
		return nil
	}
	return m.entry(u, e)
}

func (m *mail) entry(u *user, e *storepb.Entry) (err error) {
	u.out, _, err = frames.AppendEntry(m.output(u), frames.Protobuf, e, Device)
	return err
}

func (m *mail) frame(u *user, f *clientpb.ServerFrame) (err error) {
	u.out, err = frames.Append(m.output(u), frames.Protobuf, f)
	return err
}
