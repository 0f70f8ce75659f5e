package group

import (
	"github.com/rookery-im/rookery/actors/dedup"
	"github.com/rookery-im/rookery/persistence/mailbox"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// empty replaces a stored message or post by an entry without content. Every branch must have
// the message. What is left lets a removal find the branches' copies, and a sender ask for receipts.
func empty(o *output, e *storepb.Entry) {
	m := messageOf(e)
	rest := &storepb.Message{
		Id: m.GetId(), From: m.GetFrom(), Order: m.GetOrder(), Time: m.GetTime(), Kind: m.GetKind(), OlderChange: m.GetOlderChange(),
	}
	if isControl(m) && len(m.GetReplyTo()) > 0 && dedup.Subject(m) != nil {
		rest.ReplyTo, rest.Payload = m.GetReplyTo(), []byte(`{"edit":{}}`)
	}
	emptied := &storepb.Entry{Seq: e.GetSeq(), Expires: e.GetExpires(), Emptied: true, Body: &storepb.Entry_Message{Message: rest}}
	o.put(mailbox.Entry, string(mailbox.U64(e.GetSeq())), emptied)
}
