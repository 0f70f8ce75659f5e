package group

import (
	"slices"
	"strings"

	"github.com/rookery-im/rookery/actors/dedup"
	"github.com/rookery-im/rookery/internal/domain/change"
	clientpb "github.com/rookery-im/rookery/proto/rookery/client/v1"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// Where only admins may send, a member may still react, which is how to vote, and delete its own messages.
// The group cannot tell those from other encrypted CONTROL messages, so it marks them, and the devices check.

// restrictedMark is the mention that marks such a message. It is no user id, so no client can send it.
const restrictedMark = "*restricted"

// isOpenToMembers reports whether any member may send m. A channel's posts go to too many for that.
func isOpenToMembers(g *group, m *nodepb.Send) bool {
	if g.channel != nil || m.GetKind() != uint32(clientpb.Kind_CONTROL) {
		return false
	}
	if dedup.IsEncrypted(&storepb.Message{Kind: m.GetKind(), Payload: m.GetPayload()}) {
		return m.Timer == nil && !dedup.Edits(m)
	}
	content := change.Read(m.GetPayload())
	return content.GetReaction() != nil || content.GetDelete() != nil
}

// restrict keeps the message of a member who may not send from notifying anyone, and marks it if it is encrypted.
func restrict(m *storepb.Message) {
	isUser := func(mention string) bool { return !strings.HasPrefix(mention, "*") }
	m.Push, m.Mentions = uint32(clientpb.Send_NONE), slices.DeleteFunc(slices.Clone(m.GetMentions()), isUser)
	if dedup.IsEncrypted(m) {
		m.Mentions = append(m.Mentions, restrictedMark)
	}
}
