// Package talk is the chat's model: conversations with their lines, delivery states
// and drafts, presence, and the connection's state. It does not display, store or
// send anything.
//
// It is a pure core. Step takes one event and returns ordered effects; time and
// message ids arrive in the events. Replaying the events that Save effects name
// rebuilds the model. The history file is a list of those events, and Events returns
// the shortest such list.
//
// An outgoing line goes through
//
//	Queued → (Waiting ⇄) → Sent → Delivered → Seen
//	Queued → Refused → taken back into the input, or dropped
//	Sent → Expired or Unconfirmed
//	Sent, Delivered or Seen ⇄ Undecryptable
//
// The states after Sent are not stored with the line. They follow from the
// conversation's watermarks, and from the recipients' reports.
//
// A reaction, an edit or a deletion is a pending line until it is sent. Then it alters
// its target and disappears. Only the target's author can edit or delete it.
package talk
