package frames

import (
	"slices"

	"github.com/rookery-im/rookery/internal/domain/change"
	clientpb "github.com/rookery-im/rookery/proto/rookery/client/v1"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
)

// checkChange refuses an edit, a deletion, a reaction or a timer that would not be applied whole.
// The recipient's actor checks what depends on the target.
func checkChange(s *clientpb.Send, path string) *nodepb.Fault {
	if s.GetKind() == clientpb.Kind_CUSTOM && s.GetReplyTo() != "" && change.Read(s.GetPayload()) != nil {
		return invalid(path+"kind", "must be CONTROL for a change, whatever its target's kind")
	}
	if s.GetKind() != clientpb.Kind_CONTROL {
		return nil
	}

	c, err := change.Check(s.GetPayload())
	splitsChange := func(p *clientpb.DevicePayload) bool { return c != nil || change.Read(p.GetPayload()) != nil }
	switch {
	case err != nil:
		return invalid(path+"payload", "%v", err)
	case slices.ContainsFunc(s.GetPayloads(), splitsChange):
		return invalid(path+"payloads", "a change in plaintext has one payload, for all devices and the history")
	case c != nil && c.GetTimer() == nil && s.GetReplyTo() == "":
		return invalid(path+"replyTo", "must be the id of the message to edit, delete or react to")
	case s.GetTimer() != 0 && s.GetEpoch() == 0 && len(s.GetPayload())+len(s.GetPayloads()) == 0:
		return invalid(path+"timer", `only repeats an encrypted timer; to set one, send a payload such as {"timer":{"seconds":3600}}`)
	}
	return nil
}
