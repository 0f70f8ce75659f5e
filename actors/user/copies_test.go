package user

import (
	"testing"

	"github.com/rookery-im/rookery/actors/actor"
	"github.com/rookery-im/rookery/internal/domain/fault"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// When a device has the maximum number of copies waiting, the user's sessions are notified that no
// more are accepted, and again when there is space. Messages from other users are unaffected.
func TestCopiesFull(t *testing.T) {
	d := newDriver(t)
	d.state.settings.MailboxEntries = d.state.index.copies.entries + 2
	live, _, _ := d.attach(5)
	d.pull(5, live)
	step := uint64(1000)
	take := func() map[uint64]any {
		step++
		replies, _ := d.ask(actor.Relayed{Step: &storepb.Step{Body: &storepb.Step_Copy{Copy: &storepb.Message{From: "bob", Device: 1, Peer: "alice", Order: step, Time: step}}}})
		return replies
	}
	full := func(replies map[uint64]any) (full, said bool) {
		m, said := replies[5].(*nodepb.Devices)
		return m.GetFull(), said
	}
	if _, said := full(take()); said {
		t.Error("notified one copy before the limit")
	}
	entries := d.state.index.entries
	if f, said := full(take()); !f || !said {
		t.Errorf("at the limit: notified %v, full %v", said, f)
	}
	if d.state.index.entries != entries {
		t.Error("copies count against the limit for other users' messages")
	}
	if _, said := full(take()); said {
		t.Error("told twice")
	}
	if replies, _ := d.ask(&nodepb.Ask{Request: 7, User: "bob", Asker: "bob", Device: 1, Body: &nodepb.Ask_GetDevices{GetDevices: &nodepb.GetDevices{}}}); !replies[0].(*nodepb.Answer).GetDevices().GetFull() {
		t.Errorf("REST is told %v", replies)
	}
	_, replies, _ := d.attach(6)
	if !replies[6].(*nodepb.Attached).GetFull() {
		t.Errorf("a new session receives %v", replies[6])
	}
	d.ask(&nodepb.Detach{Origin: d.origin(6, 0)})
	// The device that the copies wait for acks them.
	replies, _ = d.ask(&nodepb.Ask{Request: 8, User: "bob", Asker: "bob", Device: 2, Body: &nodepb.Ask_AckUpTo{AckUpTo: &nodepb.AckUpTo{Seq: d.state.index.lastSeq}}})
	if f, said := full(replies); f || !said {
		t.Errorf("after the ack: notified %v, full %v", said, f)
	}
}

// A message that would need such a copy is refused, unless it was accepted before.
func TestCopiesFullAtTheSender(t *testing.T) {
	d := newDriver(t)
	send := func(id string, full bool) any {
		replies, _ := d.ask(&nodepb.Send{
			Origin: &nodepb.Origin{Conn: 9, User: "alice", Device: 1}, To: "bob", Id: messageID(id), Others: []uint32{2}, CopiesFull: full,
		})
		return replies[9]
	}
	if m, ok := send("x", false).(*nodepb.Sent); !ok || m.GetDuplicate() {
		t.Errorf("at first %v", m)
	}
	if m, ok := send("x", true).(*nodepb.Sent); !ok || !m.GetDuplicate() {
		t.Errorf("again %v", m)
	}
	if m, ok := send("y", true).(*nodepb.Refused); !ok || m.GetFault().GetReason() != fault.ReasonOwnCopies {
		t.Errorf("another %v", m)
	}
}
