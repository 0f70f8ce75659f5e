package observe

import (
	"cmp"

	"github.com/rookery-im/rookery/internal/domain/fault"
	"github.com/rookery-im/rookery/internal/domain/ident"
	clientpb "github.com/rookery-im/rookery/proto/rookery/client/v1"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// RefusedFrame is Refused for a send that may be invalid, or nil. An invalid id or recipient is
// left out, because it could be any text.
func (t *Tracer) RefusedFrame(from string, device uint32, m *clientpb.Send, f *nodepb.Fault) {
	to := cmp.Or(m.GetTo().GetUser(), m.GetTo().GetGroup())
	if !t.Traced().Has(from, to) {
		return
	}

	if ident.CheckUser(to) != nil && ident.CheckGroup(to) != nil {
		to = ""
	}
	var id []byte
	if parsed, err := ident.ParseMessageID(m.GetId()); err == nil {
		id = parsed[:]
	}
	t.Refused(from, device, to, id, f)
}

// Refused notes the error that a sender gets, whether it is the gateway's or an actor's.
func (t *Tracer) Refused(from string, device uint32, to string, id []byte, f *nodepb.Fault) {
	if !t.Traced().Has(from, to) {
		return
	}

	e := Event{What: Refused, ID: ident.MessageIDString(id), From: from, To: to, User: from, Device: device, Reason: reasonOf(f)}
	if f.GetReason() == fault.ReasonOutcomeUnknown {
		e.What = Unknown
	}
	t.Note(e)
}

// reasonOf leaves out the text of most faults, in which a hook or a decoder may quote the message.
func reasonOf(f *nodepb.Fault) string {
	switch code := fault.Code(f.GetCode()); {
	case f.GetReason() != "":
		return f.GetCode() + "/" + f.GetReason()
	case code == fault.Unavailable, code == fault.RateLimited:
		return f.GetCode() + ": " + f.GetMessage()
	default:
		return f.GetCode()
	}
}

// Written notes the messages among the mailbox entries that a device is given.
func (t *Tracer) Written(user string, device uint32, entries ...*storepb.Entry) {
	traced := t.Traced()
	if !traced.Anyone() {
		return
	}

	for _, entry := range entries {
		if m := entry.GetMessage(); m != nil && traced.Has(user, m.GetFrom()) {
			e := OfMessage(Written, user, m)
			e.Device, e.Seq = device, entry.GetSeq()
			t.Note(e)
		}
	}
}
