package frames

import (
	"cmp"

	"github.com/rookery-im/rookery/internal/domain/fault"
	"github.com/rookery-im/rookery/internal/domain/ident"
	"github.com/rookery-im/rookery/internal/domain/limits"
	clientpb "github.com/rookery-im/rookery/proto/rookery/client/v1"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
)

// NewTyping validates typing apart from its conversation, and converts it into the input for the
// recipient's actor.
func NewTyping(m *clientpb.Typing, path string) (*nodepb.Typing, *nodepb.Fault) {
	out := &nodepb.Typing{On: m.GetOn() || m.GetDraft() != "", KnownDevice: m.GetKnownDevice()}
	if m.GetId() == "" && m.GetDraft() == "" {
		return out, nil
	}
	id, err := ident.ParseMessageID(m.GetId())
	switch {
	case m.GetId() == "":
		return nil, invalid(path+"id", "a draft needs the id that its message will have")
	case err != nil:
		return nil, invalid(path+"id", "%v", err)
	case len(m.GetDraft()) > limits.Draft:
		return nil, fault.New(fault.PayloadTooLarge, "", "%sdraft: has %d bytes, and may have at most %d", path, len(m.GetDraft()), limits.Draft)
	}
	out.Id, out.Draft = id[:], m.GetDraft()
	return out, nil
}

// TypingFrame is the frame that shows another device's typing.
func TypingFrame(m *nodepb.Notice) *clientpb.ServerFrame {
	from := m.GetFrom()
	return &clientpb.ServerFrame{Body: &clientpb.ServerFrame_Typing{Typing: &clientpb.TypingNotice{
		From: &clientpb.Device{User: from.GetUser(), Device: from.GetDevice()}, Conversation: With(cmp.Or(m.GetGroup(), from.GetUser())), On: m.GetOn(),
		Id: ident.MessageIDString(m.GetId()), Draft: m.GetDraft(),
	}}}
}

// SignalFrame is the frame that carries another device's signal.
func SignalFrame(m *nodepb.Ring) *clientpb.ServerFrame {
	from := m.GetFrom()
	return &clientpb.ServerFrame{Body: &clientpb.ServerFrame_Signal{Signal: &clientpb.Signal{
		From: &clientpb.Device{User: from.GetUser(), Device: from.GetDevice()}, Bytes: m.GetBytes(),
	}}}
}
