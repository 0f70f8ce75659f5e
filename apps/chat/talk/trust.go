package talk

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/rookery-im/rookery/apps/chat/plain"
)

// Protection says how far to trust a message. docs/reference/encryption.md defines the values.
type Protection string

// The protections other than plaintext, which is the empty one.
const (
	Encrypted  Protection = "encrypted"
	Downgraded Protection = "downgraded"
	Unverified Protection = "unverified"
	Unreadable Protection = "unreadable"
)

// Warning says why a message may be forged; empty if nothing suggests that. A message with a
// warning never changes another.
func (b Body) Warning() string {
	switch b.Protection {
	case "", Encrypted, Unreadable:
		return ""
	case Downgraded:
		return "not encrypted, and may be forged"
	default:
		if b.Kind == "ignored "+KindEdit || b.Kind == "ignored "+KindDeletion {
			return "from an unapproved device or a new, unverified safety number, and may be forged"
		}
		return "from an unapproved device, and may be forged"
	}
}

// Lock is whether a conversation is encrypted.
type Lock uint8

// The states of a lock. It is unknown until the server has been asked.
const (
	LockUnknown Lock = iota
	Locked
	Unlocked
)

// LockChanged: a conversation's lock was looked up. It is also the effect, if the lock differs.
type LockChanged struct {
	Conversation string
	Lock         Lock
	Agreed       bool // the user has chosen plaintext
}

// ApprovalChanged sets Model.Approval. It is also the effect, if there is new advice.
type ApprovalChanged struct{ Advice string }

// Noted: a notice that belongs in a conversation's timeline.
type Noted struct {
	Conversation, Text string
	At                 time.Time
	// Corrects is the text of a warning that this notice makes untrue.
	Corrects string
}

// Imported: the history of another device, oldest first.
type Imported struct {
	Messages []Arrived
	Reports  []Readability      // of the user's own messages
	Receipts map[string]Receipt // by conversation
}

func (LockChanged) event()      {}
func (ApprovalChanged) event()  {}
func (Noted) event()            {}
func (Imported) event()         {}
func (LockChanged) effect()     {}
func (ApprovalChanged) effect() {}

func (m *Model) lockChanged(e LockChanged) []Effect {
	c := m.at(e.Conversation)
	// Only the user ends encryption, so any other later Unlocked is the answer to an earlier question.
	if c.Lock == e.Lock || c.Lock == Locked && !e.Agreed || e.Lock == LockUnknown {
		return nil
	}
	c.Lock = e.Lock
	return []Effect{e}
}

func (m *Model) approvalChanged(e ApprovalChanged) []Effect {
	before := m.Approval
	if m.Approval = e.Advice; e.Advice == before || e.Advice == "" {
		return nil
	}
	return []Effect{e}
}

// noted adds the notice after the last line, even if this machine's clock is behind.
func (m *Model) noted(e Noted) []Effect {
	at := uint64(max(e.At.Add(m.serverAhead).UnixMilli(), 0)) << 16
	if lines := m.at(e.Conversation).Lines; len(lines) > 0 {
		at = max(at, lines[len(lines)-1].Time+1)
	}
	withdrawn := m.at(e.Conversation).withdraw(e.Corrects)
	out := m.arrived(Arrived{Conversation: e.Conversation, ID: fmt.Sprint("note-", at), From: e.Conversation, Time: at,
		Body: Body{Kind: KindEvent, Text: plain.Clean(e.Text)}})
	if withdrawn { // as after a deletion
		out = append(append(out, m.saveDraft(m.Open)...), Purge{})
	}
	return out
}

// withdraw removes a warning that no message has followed yet, and reports whether there was one.
func (c *Conversation) withdraw(warning string) bool {
	for _, l := range slices.Backward(c.Lines) {
		if warning == "" || !l.IsEvent() {
			break
		}
		if string(l.Body.Text) == warning {
			c.remove(func(other *Line) bool { return other == l })
			return true
		}
	}
	return false
}

// placeholder returns the line of a message that could not be decrypted, or nil.
func (c *Conversation) placeholder(from, id string) *Line {
	if !c.known[lineKey{from, id}] {
		return nil
	}
	return c.find(func(l *Line) bool { return l.Body.Protection == Unreadable && l.From == from && l.ID == id })
}

// replace puts a message in the place of its placeholder, if it has one. The message is unread,
// even if its placeholder was seen here. Plaintext never replaces one, because the server can write it.
func (m *Model) replace(c *Conversation, e Arrived) []Effect {
	l := c.placeholder(e.From, e.ID)
	if l == nil || e.Body.Protection == Unreadable || e.Body.Protection == Downgraded {
		return nil
	}
	l.Body = e.Body
	c.noteTimer(l)
	if l.From != m.Me && l.Order > c.readElsewhere {
		c.read = min(c.read, l.Order-1)
	}
	out := []Effect{Save{e}, Moved{c, l, c.State(l, m.Me)}}
	for _, edit := range l.early {
		out = append(out, m.change(c, edit)...)
	}
	l.early = nil
	return append(out, m.markRead()...)
}

// imported adds the messages that are not here yet, as read ones. Only those that replace a
// placeholder are announced, so that a script does not act on old messages again.
func (m *Model) imported(e Imported) []Effect {
	var out []Effect
	for _, r := range e.Reports {
		if !m.at(r.Conversation).Knows(m.Me, r.ID) { // otherwise this device has had the reports itself
			out = append(out, m.readability(r)...)
		}
	}
	for _, peer := range slices.Sorted(maps.Keys(e.Receipts)) { // before the messages, so that their ticks are not announced
		out = append(out, m.receipt(e.Receipts[peer])...)
	}
	read := map[string]uint64{}
	for _, a := range e.Messages {
		c := m.at(a.Conversation)
		placeholder := c.placeholder(a.From, a.ID)
		replaces := placeholder != nil && !placeholder.paged
		for _, f := range m.arrived(a) {
			switch f.(type) {
			case Moved, Changed:
				if replaces {
					out = append(out, f)
				} else if a.From != m.Me && !a.Body.isChange() {
					read[c.Peer] = max(read[c.Peer], a.Order)
				}
			default:
				out = append(out, f)
			}
		}
	}
	for _, c := range m.List() {
		if order := read[c.Peer]; order > c.read {
			c.read = order
			out = append(out, Save{ReadHere{c.Peer, order}})
		}
	}
	return out
}

// parseTrust parses "/approve CODE", "/share DEVICE" and "/verify NAME [NUMBER]".
func parseTrust(verb, rest string) (Command, error) {
	c := Command{Name: verb}
	switch {
	case verb == "share":
		device, err := strconv.ParseUint(rest, 10, 31)
		if err != nil || device == 0 {
			return Command{}, errors.New("/share needs the number of a device, as in /share 2")
		}
		c.Number = int(device)
	case verb == "approve" && rest == "":
		return Command{}, errors.New("/approve needs the code that the new device shows")
	case verb == "approve":
		c.Text = rest
	case rest == "":
		return Command{}, errors.New("/verify needs a name, as in /verify bob")
	default:
		c.To, c.Text, _ = strings.Cut(strings.TrimPrefix(rest, "@"), " ")
		return c, CheckUser(c.To)
	}
	return c, nil
}
