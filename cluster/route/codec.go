package route

import (
	"errors"
	"fmt"
	"slices"

	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"

	"github.com/rookery-im/rookery/internal/domain/fault"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	wirepb "github.com/rookery-im/rookery/proto/rookery/wire/v1"
)

// Each message is encoded straight into its batch, so that sessions and actors can
// reuse it as soon as the call returns.

// Field numbers in wire.proto.
const (
	incarnationField = 1
	requestsField    = 2
	receiverField    = 2
	epochField       = 3
	deliveriesField  = 3
	relayField       = 1
)

type encoder interface {
	SizeVT() int
	MarshalToSizedBufferVTStrict(b []byte) (int, error)
}

var errEncode = errors.New("route: this input cannot be sent to another node")

func appendMessage(b []byte, field protowire.Number, m encoder) ([]byte, error) {
	before, size := len(b), m.SizeVT()
	b = protowire.AppendTag(b, field, protowire.BytesType)
	b = protowire.AppendVarint(b, uint64(size))
	at := len(b)
	b = slices.Grow(b, size)[:at+size]
	if _, err := m.MarshalToSizedBufferVTStrict(b[at:]); err != nil {
		return b[:before], fmt.Errorf("route: encode: %w", err)
	}
	return b, nil
}

func appendNumber(b []byte, field protowire.Number, n uint64) []byte {
	return protowire.AppendVarint(protowire.AppendTag(b, field, protowire.VarintType), n)
}

// toRequest wraps an input for the wire. It returns false for an unknown type.
func toRequest(user string, in nodepb.Input) (*wirepb.Request, bool) {
	w := &wirepb.Request{User: user}
	switch m := in.(type) {
	case *nodepb.Send:
		w.Body = &wirepb.Request_Send{Send: m}
	case *nodepb.Ack:
		w.Body = &wirepb.Request_Ack{Ack: m}
	case *nodepb.Pull:
		w.Body = &wirepb.Request_Pull{Pull: m}
	case *nodepb.Read:
		w.Body = &wirepb.Request_Read{Read: m}
	case *nodepb.Attach:
		w.Body = &wirepb.Request_Attach{Attach: m}
	case *nodepb.Detach:
		w.Body = &wirepb.Request_Detach{Detach: m}
	case *nodepb.Typing:
		w.Body = &wirepb.Request_Typing{Typing: m}
	case *nodepb.Signal:
		w.Body = &wirepb.Request_Signal{Signal: m}
	case *nodepb.Watch:
		w.Body = &wirepb.Request_Watch{Watch: m}
	case *nodepb.Unwatch:
		w.Body = &wirepb.Request_Unwatch{Unwatch: m}
	case *nodepb.DevicesSeen:
		w.Body = &wirepb.Request_DevicesSeen{DevicesSeen: m}
	case *nodepb.Ask:
		w.Body = &wirepb.Request_Ask{Ask: m}
	case *nodepb.ReadChannel:
		w.Body = &wirepb.Request_ReadChannel{ReadChannel: m}
	case *nodepb.FollowChannel:
		w.Body = &wirepb.Request_FollowChannel{FollowChannel: m}
	case *nodepb.Unpark:
		w.Body = &wirepb.Request_Unpark{Unpark: m}
	case *nodepb.Roll:
		w.Body = &wirepb.Request_Roll{Roll: m}
	default:
		return nil, false
	}
	return w, true
}

// fromRequest returns a request's input, or nil if this version does not know its kind.
func fromRequest(w *wirepb.Request) nodepb.Input {
	switch b := w.GetBody().(type) {
	case *wirepb.Request_Send:
		return b.Send
	case *wirepb.Request_Ack:
		return b.Ack
	case *wirepb.Request_Pull:
		return b.Pull
	case *wirepb.Request_Read:
		return b.Read
	case *wirepb.Request_Attach:
		return b.Attach
	case *wirepb.Request_Detach:
		return b.Detach
	case *wirepb.Request_Typing:
		return b.Typing
	case *wirepb.Request_Signal:
		return b.Signal
	case *wirepb.Request_Watch:
		return b.Watch
	case *wirepb.Request_Unwatch:
		return b.Unwatch
	case *wirepb.Request_DevicesSeen:
		return b.DevicesSeen
	case *wirepb.Request_Ask:
		return b.Ask
	case *wirepb.Request_ReadChannel:
		return b.ReadChannel
	case *wirepb.Request_FollowChannel:
		return b.FollowChannel
	case *wirepb.Request_Unpark:
		return b.Unpark
	case *wirepb.Request_Roll:
		return b.Roll
	}
	return nil
}

// setDelivery wraps an actor's output in d. It returns false for an unknown type.
func setDelivery(d *wirepb.Delivery, msg proto.Message) bool {
	switch m := msg.(type) {
	case *nodepb.Sent:
		d.Body = &wirepb.Delivery_Sent{Sent: m}
	case *nodepb.Push:
		d.Body = &wirepb.Delivery_Push{Push: m}
	case *nodepb.Refused:
		d.Body = &wirepb.Delivery_Refused{Refused: m}
	case *nodepb.Page:
		d.Body = &wirepb.Delivery_Page{Page: m}
	case *nodepb.Attached:
		d.Body = &wirepb.Delivery_Attached{Attached: m}
	case *nodepb.Detached:
		d.Body = &wirepb.Delivery_Detached{Detached: m}
	case *nodepb.Kick:
		d.Body = &wirepb.Delivery_Kick{Kick: m}
	case *nodepb.Devices:
		d.Body = &wirepb.Delivery_Devices{Devices: m}
	case *nodepb.Presence:
		d.Body = &wirepb.Delivery_Presence{Presence: m}
	case *nodepb.Notice:
		d.Body = &wirepb.Delivery_Notice{Notice: m}
	case *nodepb.Ring:
		d.Body = &wirepb.Delivery_Ring{Ring: m}
	case *nodepb.Answer:
		d.Body = &wirepb.Delivery_Answer{Answer: m}
	case *nodepb.ChannelPage:
		d.Body = &wirepb.Delivery_ChannelPage{ChannelPage: m}
	case *nodepb.ChannelUpdate:
		d.Body = &wirepb.Delivery_ChannelUpdate{ChannelUpdate: m}
	case *nodepb.Woken:
		d.Body = &wirepb.Delivery_Woken{Woken: m}
	case *nodepb.RollCall:
		d.Body = &wirepb.Delivery_RollCall{RollCall: m}
	case *nodepb.Hurry:
		d.Body = &wirepb.Delivery_Hurry{Hurry: m}
	default:
		return false
	}
	return true
}

// fromDelivery returns the actor's output in d, or nil if d is something else.
func fromDelivery(d *wirepb.Delivery) proto.Message {
	switch b := d.GetBody().(type) {
	case *wirepb.Delivery_Sent:
		return b.Sent
	case *wirepb.Delivery_Push:
		return b.Push
	case *wirepb.Delivery_Refused:
		return b.Refused
	case *wirepb.Delivery_Page:
		return b.Page
	case *wirepb.Delivery_Attached:
		return b.Attached
	case *wirepb.Delivery_Detached:
		return b.Detached
	case *wirepb.Delivery_Kick:
		return b.Kick
	case *wirepb.Delivery_Devices:
		return b.Devices
	case *wirepb.Delivery_Presence:
		return b.Presence
	case *wirepb.Delivery_Notice:
		return b.Notice
	case *wirepb.Delivery_Ring:
		return b.Ring
	case *wirepb.Delivery_Answer:
		return b.Answer
	case *wirepb.Delivery_ChannelPage:
		return b.ChannelPage
	case *wirepb.Delivery_ChannelUpdate:
		return b.ChannelUpdate
	case *wirepb.Delivery_Woken:
		return b.Woken
	case *wirepb.Delivery_RollCall:
		return b.RollCall
	case *wirepb.Delivery_Hurry:
		return b.Hurry
	}
	return nil
}

// outlivesTerm reports whether a delivery stays true after its term has ended.
// Responses do, because their request went to that leader only. The rest concerns
// attachments and watches, which end with the term.
func outlivesTerm(d *wirepb.Delivery) bool {
	switch d.GetBody().(type) {
	case *wirepb.Delivery_Sent, *wirepb.Delivery_Refused, *wirepb.Delivery_Answer, *wirepb.Delivery_Unknown, *wirepb.Delivery_Rejected:
		return true
	case *wirepb.Delivery_Detached: // the cursor stays durable
		return true
	case *wirepb.Delivery_Attached:
		return d.GetAttached().GetError().GetReason() == fault.ReasonLeaderChanged
	}
	return false
}

// kindOf returns how to report the refusal of an input, and false if it is dropped
// silently.
func kindOf(t nodepb.Traits) (kind wirepb.Rejected_Kind, tag uint64, reported bool) {
	switch t.Refusal {
	case nodepb.RefuseSend:
		return wirepb.Rejected_SEND, uint64(t.Tag), true
	case nodepb.RefuseAttach:
		return wirepb.Rejected_ATTACH, uint64(t.Tag), true
	case nodepb.RefuseRequest:
		return wirepb.Rejected_ASK, t.Conn, true
	}
	return wirepb.Rejected_OTHER, 0, t.Refusal == nodepb.RefuseReattach
}
