package frames

import (
	"errors"
	"slices"
	"time"

	"google.golang.org/protobuf/types/known/timestamppb"

	"github.com/rookery-im/rookery/internal/domain/ident"
	clientpb "github.com/rookery-im/rookery/proto/rookery/client/v1"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// For reports whether the entry is for the device: everything but what the
// device itself sent.
func For(e *storepb.Entry, device uint32) bool { return e.GetSkip() == 0 || e.GetSkip() != device }

// AnyExpired reports whether one of an actor's entries has expired on its way, by this node's clock.
// The caller then asks once more, and writes that answer. It must not skip the entry itself: if its
// clock is ahead, the next ack would confirm a message that nobody got.
func AnyExpired(now time.Time, entries ...*storepb.Entry) bool {
	return slices.ContainsFunc(entries, func(e *storepb.Entry) bool { return e.GetExpires() != 0 && e.GetExpires() <= uint64(now.UnixMilli()) })
}

// ErrUnknownEntry means that a mailbox entry is of a kind that this version does
// not know. The caller must not move the device past the entry: acks are
// cumulative, so the next one would delete it unseen.
var ErrUnknownEntry = errors.New("the mailbox entry is of a kind that this version does not know")

// EntryFrame returns the frame that shows a stored entry to one device of the
// mailbox's owner, or nil if the entry is not for that device (see For). The
// only error is ErrUnknownEntry.
func EntryFrame(e *storepb.Entry, device uint32) (*clientpb.ServerFrame, error) {
	if !For(e, device) {
		return nil, nil
	}
	switch b := e.GetBody().(type) {
	case *storepb.Entry_Message:
		return &clientpb.ServerFrame{Body: &clientpb.ServerFrame_Deliver{Deliver: deliver(e, device)}}, nil
	case *storepb.Entry_Receipt:
		return &clientpb.ServerFrame{Body: &clientpb.ServerFrame_Receipt{Receipt: receipt(e.GetSeq(), b.Receipt)}}, nil
	case *storepb.Entry_DeviceEvent:
		return &clientpb.ServerFrame{Body: &clientpb.ServerFrame_DeviceEvent{DeviceEvent: deviceEvent(e.GetSeq(), b.DeviceEvent)}}, nil
	case *storepb.Entry_Post:
		return postFrame(b.Post), nil
	case *storepb.Entry_GroupEvent:
		return groupEventFrame(e.GetSeq(), b.GroupEvent)
	default:
		return nil, ErrUnknownEntry
	}
}

func deliver(e *storepb.Entry, device uint32) *clientpb.Deliver {
	m := e.GetMessage()
	return &clientpb.Deliver{
		Seq:          e.GetSeq(),
		Id:           ident.MessageIDString(m.GetId()),
		From:         &clientpb.Device{User: m.GetFrom(), Device: m.GetDevice()},
		Conversation: With(m.GetPeer()),
		Order:        m.GetOrder(),
		Time:         m.GetTime(),
		Kind:         clientpb.Kind(m.GetKind()),
		ReplyTo:      ident.MessageIDString(m.GetReplyTo()),
		Payload:      PayloadFor(m, device),
		Mentions:     m.GetMentions(),
		RemovedBy:    m.GetRemovedBy(),
		Expires:      endOfTTL(e),
		FirstDevice:  firstDevice(m),
		Lifetime:     lifetime(m),
	}
}

func lifetime(m *storepb.Message) *clientpb.Lifetime {
	timer := m.GetLifetime()
	if timer == nil {
		return nil
	}
	return &clientpb.Lifetime{Seconds: timer.GetSeconds(), Time: timer.GetTime()}
}

// firstDevice returns Deliver.first_device: the lowest device number of the sender's account, or 0. The message's
// Generation is the highest device number that earlier accounts with the sender's user id have used.
func firstDevice(m *storepb.Message) uint32 {
	if m.GetDevice() != 0 || m.GetGeneration() == 0 {
		return 0
	}
	return m.GetGeneration() + 1
}

// endOfTTL returns Deliver.expires. The low 16 bits of a time are a counter.
func endOfTTL(e *storepb.Entry) uint64 {
	if !e.GetOwnTtl() {
		return 0
	}
	return e.GetExpires() << 16
}

// PayloadFor is the payload of a message for one device: its own, where it has
// one.
func PayloadFor(m *storepb.Message, device uint32) []byte {
	for _, p := range m.GetPayloads() {
		if p.GetDevice() == device {
			return p.GetPayload()
		}
	}
	return m.GetPayload()
}

func receipt(seq uint64, r *storepb.Receipt) *clientpb.Receipt {
	out := &clientpb.Receipt{
		Seq:           seq,
		Conversation:  With(r.GetPeer()),
		By:            r.GetBy(),
		DeliveredUpTo: r.GetDelivered(),
		ReadUpTo:      r.GetRead(),
	}
	for _, g := range r.GetUndelivered() {
		out.Undelivered = append(out.Undelivered, &clientpb.Range{First: g.GetFirst(), Last: g.GetLast()})
	}
	return out
}

func deviceEvent(seq uint64, e *storepb.DeviceEvent) *clientpb.DeviceEvent {
	out := &clientpb.DeviceEvent{Seq: seq, Unlinked: e.GetUnlinked(), PrekeysLow: e.GetPrekeysLow(), CertificateReplaced: e.GetCertificateReplaced()}
	for _, row := range e.GetLinked() {
		out.Linked = append(out.Linked, DeviceInfo(row))
	}
	return out
}

// DeviceInfo shows a linked device to its owner.
func DeviceInfo(row *storepb.DeviceRow) *clientpb.DeviceInfo {
	return &clientpb.DeviceInfo{
		Device:   row.GetDevice(),
		Name:     row.GetName(),
		LinkedAt: timestamppb.New(time.UnixMilli(int64(row.GetLinked()))),
	}
}

// With names the conversation with a peer: another user, or a group.
func With(peer string) *clientpb.Conversation {
	if IsGroup(peer) {
		return &clientpb.Conversation{Peer: &clientpb.Conversation_Group{Group: peer}}
	}
	return &clientpb.Conversation{Peer: &clientpb.Conversation_User{User: peer}}
}
