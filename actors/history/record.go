package history

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"slices"

	"google.golang.org/protobuf/encoding/protojson"

	"github.com/rookery-im/rookery/internal/domain/limits"
	clientpb "github.com/rookery-im/rookery/proto/rookery/client/v1"
	contentpb "github.com/rookery-im/rookery/proto/rookery/content/v1"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// recordOverhead is about what a record's keys and the row of its id take.
const recordOverhead = 96

// Record is a message or a group's event, with the CONTROL messages that refer to it.
type Record struct {
	storepb.HistoryRecord
	Position uint64

	// As stored; both are 0 for a new record.
	size int
	due  uint64
}

// Keeps reports whether a send belongs in a history. Status posts and encryption's key traffic do not.
// Nor does an encrypted edit or reaction, which may name no target and so would outlive it.
func Keeps(kind, push uint32, payload []byte, perDevice bool) bool {
	if kind == uint32(clientpb.Kind_CONTROL) {
		return (!perDevice || push != uint32(clientpb.Send_NONE)) && !bytes.HasPrefix(payload, []byte("\xE2\xEE")) // the envelope of docs/internals/encryption.md
	}
	return kind != uint32(clientpb.Kind_STATUS)
}

func messageOf(e *storepb.Entry) *storepb.Message { return cmp.Or(e.GetMessage(), e.GetPost()) }

func isControl(m *storepb.Message) bool { return m.GetKind() == uint32(clientpb.Kind_CONTROL) }

// Message returns the message or post, or nil for an event.
func (r *Record) Message() *storepb.Message { return messageOf(r.GetEntry()) }

// Time returns the time of the message or event, as clients see it.
func (r *Record) Time() uint64 {
	return cmp.Or(r.Message().GetTime(), r.GetEntry().GetGroupEvent().GetTime())
}

func (r *Record) millis() uint64 { return max(1, r.Time()>>16) }

// Frames returns what a page shows of the record.
func (r *Record) Frames() []*storepb.Entry {
	if r.GetDeleted() {
		return r.GetControls()
	}
	return append([]*storepb.Entry{r.GetEntry()}, r.GetControls()...)
}

// Removed reports whether the message was removed for everyone, and not just deleted by its author.
func (r *Record) Removed() bool {
	return slices.ContainsFunc(r.GetControls(), func(c *storepb.Entry) bool { return messageOf(c).GetRemovedBy() != "" })
}

// Apply gives a CONTROL message to a record that is not stored.
func (r *Record) Apply(e *storepb.Entry) { r.apply(e, contentOf(messageOf(e))) }

// contentOf returns nil for a payload that the server cannot read.
func contentOf(m *storepb.Message) *contentpb.Content {
	var content contentpb.Content
	if (protojson.UnmarshalOptions{DiscardUnknown: true}).Unmarshal(m.GetPayload(), &content) != nil {
		return nil
	}
	return &content
}

// Deletes reports whether a CONTROL message is a deletion.
func Deletes(m *storepb.Message) bool { return contentOf(m).GetDelete() != nil }

func sameSender(a, b *storepb.Message) bool {
	return a.GetFrom() == b.GetFrom() && a.GetGeneration() == b.GetGeneration()
}

// repeatedBy reports whether a message with the record's id is a resend. One with other content is
// not, or a sender could deliver what no history shows. A resend may be encrypted anew.
func (r *Record) repeatedBy(m *storepb.Message) bool {
	own := r.Message()
	if r.GetAwaited() || !sameSender(own, m) || own.GetDevice() != m.GetDevice() || own.GetKind() != m.GetKind() {
		return false
	}
	return r.GetDeleted() || m.GetKind() == uint32(clientpb.Kind_ENCRYPTED) || bytes.Equal(own.GetPayload(), m.GetPayload())
}

// apply gives the record a CONTROL message, and reports whether it has taken it.
func (r *Record) apply(e *storepb.Entry, content *contentpb.Content) bool {
	m, own := messageOf(e), r.Message()
	switch {
	case r.GetDeleted() && (m.GetRemovedBy() == "" || r.Removed()):
		return false
	case content.GetDelete() != nil:
		if m.GetFrom() != own.GetFrom() || !sameSender(m, own) && m.GetRemovedBy() == "" {
			return false
		}
		own.Media, r.ReplacedMedia = r.Files(), nil // for a later removal that takes them too; they are neither shown nor held
		own.Payload, own.Payloads, own.ReplyTo, own.Mentions = nil, nil, nil, nil
		r.Deleted, r.Replaced, r.Controls = true, nil, []*storepb.Entry{{Body: e.GetBody()}}
		return true
	case content.GetEdit() != nil && !mayEdit(m, own):
		return false
	case slices.Contains(r.GetReplaced(), fingerprint(m)): // a late resend
		return false
	}
	var kept []*storepb.Entry
	size, replaced := e.SizeVT(), r.GetReplaced()
	for _, c := range r.GetControls() {
		other := messageOf(c)
		var was *contentpb.Content
		if sameSender(other, m) || sameSender(other, own) {
			was = contentOf(other)
		}
		switch {
		case !sameSender(other, m):
		case bytes.Equal(other.GetId(), m.GetId()) && bytes.Equal(other.GetPayload(), m.GetPayload()):
			return true
		case supersedes(content.GetEdit(), was.GetEdit(), own), was.GetReaction() != nil && content.GetReaction() != nil:
			replaced = append(replaced, fingerprint(other))
			files := slices.Concat(r.GetReplacedMedia(), other.GetMedia())
			if was.GetEdit() != nil {
				r.ReplacedMedia = files[max(0, len(files)-limits.HistoryControls):]
			}
			continue
		}
		if kept = append(kept, c); was.GetEdit() == nil {
			size += c.SizeVT()
		}
	}
	if content.GetEdit() == nil && (len(kept) >= max(limits.HistoryControls, len(r.GetControls())) || size > limits.HistoryControlBytes) {
		return false
	}
	kept = append(kept, e)
	slices.SortStableFunc(kept, func(a, b *storepb.Entry) int { return cmp.Compare(messageOf(a).GetTime(), messageOf(b).GetTime()) })
	r.Controls, r.Replaced = kept, replaced[max(0, len(replaced)-limits.HistoryControls):]
	return true
}

// fingerprint leaves out the content, which could otherwise be guessed after it was replaced.
func fingerprint(m *storepb.Message) uint64 {
	sum := sha256.Sum256(append([]byte(m.GetFrom()), m.GetId()...))
	return number(sum[:], 0)
}

// setTimer replaces the end that a timer gives the record, and reports whether it now expires at another time.
func (r *Record) setTimer(end uint64) bool {
	was := r.GetEntry().GetExpires()
	own := cmp.Or(r.GetUntimed(), was+1) - 1
	if r.Entry.Expires, r.Untimed = earliest(own, end), 0; r.GetEntry().GetExpires() != own {
		r.Untimed = own + 1
	}
	return r.GetEntry().GetExpires() != was
}

func (r *Record) firstExpiry() uint64 {
	at := r.GetEntry().GetExpires()
	for _, c := range r.GetControls() {
		at = earliest(at, c.GetExpires())
	}
	return at
}

// outlives drops the controls that have expired by a time, and reports whether the record has not.
func (r *Record) outlives(now uint64) bool {
	expired := func(e *storepb.Entry) bool { return e.GetExpires() != 0 && e.GetExpires() <= now }
	r.Controls = slices.DeleteFunc(r.GetControls(), expired)
	return !expired(r.GetEntry())
}
