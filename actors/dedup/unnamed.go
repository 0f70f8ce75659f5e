package dedup

import (
	clientpb "github.com/rookery-im/rookery/proto/rookery/client/v1"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// MayBeUnnamedEdit reports whether a stored message looks like an encrypted edit of the SDK of release 0.2,
// which named no target. Only a client that has read it can tell. A key has no target either, but asks for no push.
func MayBeUnnamedEdit(m *storepb.Message) bool {
	isControl := m.GetKind() == uint32(clientpb.Kind_CONTROL)
	return isControl && len(m.GetReplyTo()) == 0 && m.GetPush() != uint32(clientpb.Send_NONE) && IsEncrypted(m)
}
