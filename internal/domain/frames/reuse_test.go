package frames

import (
	"testing"

	"google.golang.org/protobuf/proto"

	clientpb "github.com/rookery-im/rookery/proto/rookery/client/v1"
)

// One decoder serves many clients, so a frame without a conversation must not get the previous frame's.
func TestFrameInheritsNoConversation(t *testing.T) {
	d, bob := NewDecoder(), &clientpb.Conversation{Peer: &clientpb.Conversation_User{User: "bob"}}
	for _, peer := range []*clientpb.Conversation{bob, {}, bob, nil} {
		for _, want := range []*clientpb.ClientFrame{
			{Body: &clientpb.ClientFrame_Send{Send: &clientpb.Send{Id: "1", To: peer}}},
			{Ref: 1, Body: &clientpb.ClientFrame_Read{Read: &clientpb.Read{Conversation: peer, Order: 1}}},
		} {
			body, err := proto.Marshal(want)
			if err != nil {
				t.Fatal(err)
			}
			if got, _, err := d.protobufFrame(body); err != nil || !proto.Equal(got, want) {
				t.Errorf("%v was decoded as %v (%v)", want, got, err)
			}
		}
	}
}
