package history

import (
	"github.com/rookery-im/rookery/internal/domain/fault"
	"github.com/rookery-im/rookery/internal/domain/frames"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	"github.com/rookery-im/rookery/transport/api/rest"
)

func clearGroup(c *rest.Call, m *nodepb.ClearHistory) (rest.Reply, *nodepb.Fault) {
	account, f := c.Account()
	if f != nil {
		return rest.Reply{}, f
	}
	return c.Confirm(c.GroupRequest(m.GetConversation(), account, &nodepb.GroupRequest{Body: &nodepb.GroupRequest_ClearHistory{ClearHistory: m}}))
}

// HasLeft reports whether a listed group has refused because it is gone, or the caller is no member.
func HasLeft(conversation string, f *nodepb.Fault) bool {
	return frames.IsGroup(conversation) && rest.HasCode(f, fault.NotFound, fault.PermissionDenied)
}
