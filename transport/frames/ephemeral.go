package frames

import (
	"cmp"

	clientpb "github.com/rookery-im/rookery/proto/rookery/client/v1"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
)

// TypingFrame is the frame that shows another device's typing.
func TypingFrame(m *nodepb.Notice) *clientpb.ServerFrame {
	from := m.GetFrom()
	return &clientpb.ServerFrame{Body: &clientpb.ServerFrame_Typing{Typing: &clientpb.TypingNotice{
		From: &clientpb.Device{User: from.GetUser(), Device: from.GetDevice()}, Conversation: With(cmp.Or(m.GetGroup(), from.GetUser())), On: m.GetOn(),
	}}}
}

// SignalFrame is the frame that carries another device's signal.
func SignalFrame(m *nodepb.Ring) *clientpb.ServerFrame {
	from := m.GetFrom()
	return &clientpb.ServerFrame{Body: &clientpb.ServerFrame_Signal{Signal: &clientpb.Signal{
		From: &clientpb.Device{User: from.GetUser(), Device: from.GetDevice()}, Bytes: m.GetBytes(),
	}}}
}
