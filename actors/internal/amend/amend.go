// Package amend checks a change against the message that it names, for users and groups. It is pure.
//
// A change whose target the actor does not know passes, because devices may still have that message.
package amend

import (
	"google.golang.org/protobuf/proto"

	"github.com/rookery-im/rookery/actors/actor"
	"github.com/rookery-im/rookery/actors/dedup"
	"github.com/rookery-im/rookery/actors/history"
	"github.com/rookery-im/rookery/internal/domain/change"
	"github.com/rookery-im/rookery/internal/domain/fault"
	clientpb "github.com/rookery-im/rookery/proto/rookery/client/v1"
	contentpb "github.com/rookery-im/rookery/proto/rookery/content/v1"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// Chat is what an actor has of a send's conversation.
type Chat struct {
	Ctx    *actor.Context
	Sender *dedup.Sender
	// Kept returns the history's records with an id.
	Kept func(id []byte) []*history.Record
	// Entry returns the sender's message with an order that has no record of its own, or nil.
	Entry func(order uint64) (*storepb.Entry, error)
}

// Check takes a CONTROL send. It returns the send to accept in its place, or a final refusal.
// An error is that of a read.
func (c Chat) Check(m *nodepb.Send) (*nodepb.Send, *nodepb.Fault, error) {
	content, edits := change.Read(m.GetPayload()), dedup.Edits(m)
	switch {
	case content.GetTimer() != nil:
		return withTTL(m, 0), nil, nil
	case len(m.GetReplyTo()) == 0, content == nil && !edits, content.GetReaction() != nil && m.GetTtl() == 0:
		return m, nil, nil
	}

	t, err := c.findTarget(m)
	switch {
	case err != nil:
		return m, nil, err
	case edits && t.byBackend && m.GetOrigin().GetDevice() != 0:
		return m, fault.New(fault.PermissionDenied, "", "replyTo: the backend has sent this message, so only the backend may edit it"), nil
	case content == nil: // it is encrypted
		return m, nil, nil
	case t.byOther && content.GetReaction() == nil:
		return m, fault.New(fault.PermissionDenied, "", "replyTo: only its author may edit or delete a message; an admin or the backend can remove it"), nil
	case content.GetDelete() != nil && t.isChange():
		return m, fault.New(fault.FailedPrecondition, "", "replyTo: refers to an edit, deletion or reaction, not a message; to remove a reaction, send one with an empty emoji"), nil
	case content.GetDelete() != nil:
		return withTTL(m, 0), nil, nil
	}
	return withTTL(m, t.ttlOfChange(m.GetTtl(), c.Ctx.Now)), t.refuseEdit(content.GetEdit(), m), nil
}

// withTTL leaves m as it is, because its gateway may send it again.
func withTTL(m *nodepb.Send, ttl uint64) *nodepb.Send {
	if m.GetTtl() != ttl {
		m = proto.CloneOf(m)
		m.Ttl = ttl
	}
	return m
}

func (t target) isChange() bool {
	return t.message.GetKind() == uint32(clientpb.Kind_CONTROL) && change.Read(t.message.GetPayload()) != nil
}

// ttlOfChange keeps a change from expiring before its target, which would undo it.
func (t target) ttlOfChange(asked, now uint64) uint64 {
	switch {
	case t.message == nil || asked == 0:
		return asked
	case t.ends == 0:
		return 0
	}
	return max(now+asked, t.ends) - now
}

// refuseEdit returns why readers would ignore an edit, which may be nil, or a part of it.
func (t target) refuseEdit(edit *contentpb.Edit, m *nodepb.Send) *nodepb.Fault {
	if edit == nil || t.message == nil {
		return nil
	}
	switch kind := max(clientpb.Kind(t.message.GetKind()), clientpb.Kind_TEXT); {
	case t.deleted:
		return fault.New(fault.FailedPrecondition, "", "replyTo: the message has been deleted, so it cannot be edited")
	case kind == clientpb.Kind_ENCRYPTED && m.GetOrigin().GetDevice() != 0:
		return nil // a client with an encryption of its own may put ciphertext into an edit
	case kind == clientpb.Kind_ENCRYPTED, kind == clientpb.Kind_LOCATION, kind == clientpb.Kind_CONTACT, kind == clientpb.Kind_CONTROL:
		return fault.New(fault.FailedPrecondition, "", "replyTo: refers to a message of kind %s, which has no text to edit", kind)
	case kind != clientpb.Kind_CUSTOM && edit.GetCustom().GetType() != "":
		return fault.New(fault.FailedPrecondition, "", "payload: edit.custom replaces only a CUSTOM message, and this one is of kind %s", kind)
	}
	return nil
}
