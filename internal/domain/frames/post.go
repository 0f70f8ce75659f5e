package frames

import (
	"github.com/rookery-im/rookery/internal/domain/ident"
	clientpb "github.com/rookery-im/rookery/proto/rookery/client/v1"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// ChannelFrame returns the frame for an entry of a channel's log. It is the same for every
// reader, and has no seq. The only error is ErrUnknownEntry.
func ChannelFrame(e *storepb.Entry) (*clientpb.ServerFrame, error) {
	return EntryFrame(&storepb.Entry{Body: e.GetBody()}, 0)
}

// AppendEncoded is Append for frames that are encoded already.
func AppendEncoded(dst []byte, enc Encoding, encoded []byte) []byte {
	if enc == JSON {
		dst = separate(dst)
	}
	return append(dst, encoded...)
}

func postFrame(m *storepb.Message) *clientpb.ServerFrame {
	return &clientpb.ServerFrame{Body: &clientpb.ServerFrame_Post{Post: &clientpb.Post{
		Group:     m.GetPeer(),
		Order:     m.GetOrder(),
		Id:        ident.MessageIDString(m.GetId()),
		From:      &clientpb.Device{User: m.GetFrom(), Device: m.GetDevice()},
		Time:      m.GetTime(),
		Kind:      clientpb.Kind(m.GetKind()),
		ReplyTo:   ident.MessageIDString(m.GetReplyTo()),
		Payload:   m.GetPayload(),
		Mentions:  m.GetMentions(),
		RemovedBy: m.GetRemovedBy(),
		Lifetime:  lifetime(m),
	}}}
}
