package dedup

import (
	"bytes"

	clientpb "github.com/rookery-im/rookery/proto/rookery/client/v1"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// Subject returns the id whose removal erases a message: its own, or the target of an edit.
// It is nil for CONTROL messages that cannot be edits.
func Subject(m *storepb.Message) []byte {
	switch {
	case m.GetKind() != uint32(clientpb.Kind_CONTROL), MayBeUnnamedEdit(m):
		return m.GetId()
	case len(m.GetReplyTo()) > 0 && isEdit(m.GetPayload()):
		return m.GetReplyTo()
	}
	return nil
}

// RemovedAs returns the id that a removal must name to erase m. That id is m's own id if m is a reaction, and
// Subject(m) otherwise.
func RemovedAs(m *storepb.Message) []byte {
	if IsReaction(m) {
		return m.GetId()
	}
	return Subject(m)
}

// AnyPayload returns a message's common payload, or else one device's. Released clients encrypt without a common one.
func AnyPayload[P interface{ GetPayload() []byte }](common []byte, perDevice []P) []byte {
	if len(common) == 0 && len(perDevice) > 0 {
		return perDevice[0].GetPayload()
	}
	return common
}

// Edits reports whether a send is an edit of the message in its ReplyTo.
func Edits(m *nodepb.Send) bool {
	return m.GetKind() == uint32(clientpb.Kind_CONTROL) && len(m.GetReplyTo()) > 0 && isEdit(m.GetPayload())
}

// isEdit takes the payload of a CONTROL message with a target. Of the encrypted ones, only edits name theirs.
func isEdit(payload []byte) bool { return isEnvelope(payload) || hasObject(payload, "edit") }

// IsReaction reports whether a message is a user's reaction in plaintext.
func IsReaction(m *storepb.Message) bool {
	hasTarget := m.GetKind() == uint32(clientpb.Kind_CONTROL) && len(m.GetReplyTo()) > 0
	return hasTarget && m.GetRemovedBy() == "" && hasObject(m.GetPayload(), "reaction") && !isEdit(m.GetPayload())
}

// isEnvelope recognizes the envelope of docs/internals/encryption.md.
func isEnvelope(payload []byte) bool { return bytes.HasPrefix(payload, []byte("\xE2\xEE")) }

// Notice returns the message that tells devices of a removal.
func Notice(m *nodepb.RemoveMessage, peer string, order, time uint64) *storepb.Message {
	return &storepb.Message{
		Id: m.GetNotice(), From: m.GetFound().GetAuthor(), Peer: peer, Order: order, Time: time,
		Kind: uint32(clientpb.Kind_CONTROL), ReplyTo: m.GetId(), Payload: []byte(`{"delete":{}}`), RemovedBy: m.GetBy(),
	}
}

// NameControl turns a Notice into that of a CONTROL message, if found is one. The notice is then an empty reaction
// to the target, with which the author would take a reaction back. So every client knows how to apply it.
func NameControl(notice *storepb.Message, found *nodepb.FoundMessage) {
	if found.IsControl() {
		notice.RemovedControl, notice.Deletes = notice.GetReplyTo(), found.GetOrder()
		notice.ReplyTo, notice.Payload = found.GetTarget(), []byte(`{"reaction":{}}`)
	}
}

// RemovesControl reports whether a message is the notice of a CONTROL message's removal.
func RemovesControl(m *storepb.Message) bool { return len(m.GetRemovedControl()) > 0 }

// IsEncrypted reports whether devices would refuse the notice for a message, and warn of a forgery.
func IsEncrypted(m *storepb.Message) bool {
	return m.GetKind() == uint32(clientpb.Kind_ENCRYPTED) || m.GetKind() == uint32(clientpb.Kind_CONTROL) && isEnvelope(AnyPayload(m.GetPayload(), m.GetPayloads()))
}
