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

// In a group where only admins may send, a member may still react (which is also how members vote)
// and delete their own messages. The group cannot tell reactions and deletions from other encrypted
// CONTROL messages. So the group marks these messages, and the receiving devices check their content.

// restrictedMark is added to the mentions of an encrypted message from a non-admin, in a group where only admins may
// send. The mark is not a valid user id, so a client cannot set it.
const restrictedMark = "*restricted"

// isOpenToMembers reports whether every member may send m, even in a group where only admins may send. It always
// returns false for a channel, because a channel's messages have too many recipients.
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

// restrict prepares a message from a non-admin, in a group where only admins may send. It turns off the message's
// notifications, and adds restrictedMark if the message is encrypted.
func restrict(m *storepb.Message) {
	isUser := func(mention string) bool { return !strings.HasPrefix(mention, "*") }
	m.Push, m.Mentions = uint32(clientpb.Send_NONE), slices.DeleteFunc(slices.Clone(m.GetMentions()), isUser)
	if dedup.IsEncrypted(m) {
		m.Mentions = append(m.Mentions, restrictedMark)
	}
}
