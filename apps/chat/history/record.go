package history

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/rookery-im/rookery/apps/chat/plain"
	"github.com/rookery-im/rookery/apps/chat/talk"
)

// version of the format: the first line of a file says it.
const (
	version    = 1
	headerLine = `{"is":"` + isHeader + `","version":1}` + "\n"
)

// record is one line of the file.
type record struct {
	Is          string          `json:"is"`
	Version     int             `json:"version,omitempty"`
	With        string          `json:"with,omitempty"`
	ID          string          `json:"id,omitempty"`
	From        string          `json:"from,omitempty"`
	Device      uint32          `json:"device,omitempty"`
	Order       uint64          `json:"order,omitempty"`
	Time        uint64          `json:"time,omitempty"`
	At          *time.Time      `json:"at,omitempty"`
	Text        string          `json:"text,omitempty"`
	Kind        string          `json:"kind,omitempty"`
	Size        int             `json:"size,omitempty"`
	Why         string          `json:"why,omitempty"`
	Delivered   uint64          `json:"delivered,omitempty"`
	Read        uint64          `json:"read,omitempty"`
	Undelivered [][2]uint64     `json:"undelivered,omitempty"`
	Number      int             `json:"number,omitempty"`
	Label       string          `json:"label,omitempty"`
	File        string          `json:"file,omitempty"`
	ReplyTo     string          `json:"replyTo,omitempty"`
	Typed       string          `json:"typed,omitempty"`
	PayloadKind uint8           `json:"payloadKind,omitempty"`
	Payload     string          `json:"payload,omitempty"`
	Protection  talk.Protection `json:"protection,omitempty"`
	Users       []string        `json:"users,omitempty"`
	Readable    bool            `json:"readable,omitempty"`
	Ahead       time.Duration   `json:"ahead,omitempty"`
	Mentions    string          `json:"mentions,omitempty"`
	ByAdmin     bool            `json:"byAdmin,omitempty"`
	Rewritten   bool            `json:"rewritten,omitempty"` // an isSettled record has a body
	// Sender and PagedText replace From and Text in an isPaged record, which must name nobody.
	Sender    string `json:"sender,omitempty"`
	PagedText string `json:"pagedText,omitempty"`
	// Seconds is a timer's duration. Programs up to 0.4 have it only in Label.
	Seconds uint32 `json:"seconds,omitempty"`
	// Lifetime is set only in the record of a message, or in an isSettled record.
	Lifetime talk.Lifetime `json:"lifetime,omitzero"`
	// SafetyNumber is set only in an isAbsent record.
	SafetyNumber string `json:"safetyNumber,omitempty"`
	// Instead replaces Is. Older programs report an unknown Is as damage, but ignore the name of nobody.
	Instead string `json:"instead,omitempty"`
}

func (r *record) setBody(b talk.Body) {
	r.Text, r.Kind, r.Size, r.Label, r.File, r.ReplyTo = string(b.Text), b.Kind, b.Size, string(b.Label), b.File, b.ReplyTo
	r.Protection, r.Mentions, r.ByAdmin, r.Seconds, r.Lifetime = b.Protection, b.Mentions, b.ByAdmin, b.Seconds, b.Lifetime
}

func (r *record) body() talk.Body {
	return talk.Body{Text: plain.Clean(r.Text), Kind: string(plain.Name(r.Kind)), Size: r.Size, Label: plain.Clean(r.Label), File: r.File, ReplyTo: r.ReplyTo,
		Protection: r.Protection, Mentions: r.Mentions, ByAdmin: r.ByAdmin, Seconds: r.timerSeconds(), Lifetime: r.Lifetime}
}

// timerSeconds also reads the older form: a Label of "off", or of "after" and a duration.
func (r *record) timerSeconds() uint32 {
	if r.Kind != talk.KindTimer || r.Seconds != 0 {
		return r.Seconds
	}
	after, _ := time.ParseDuration(strings.TrimPrefix(r.Label, "after ")) // "off" gives 0
	return uint32(max(after, 0).Seconds())
}

// The kinds of records.
const (
	isHeader      = "rookery-chat-history"
	isMessage     = "message"
	isQueued      = "queued"
	isSettled     = "settled"
	isReceipt     = "receipt"
	isRead        = "read"
	isDraft       = "draft"
	isDropped     = "dropped"
	isName        = "name"
	isReadability = "readability"
	isClock       = "clock"
	isTimerOwed   = "timerOwed"
	isTimerUntold = "timerUntold"
	isTimerUnsure = "timerUnsure"
	isPaged       = "paged"
	isKept        = "kept"
	isAbsent      = "absent"
	isReturned    = "returned"
	// isComposed is not a kind of isQueued, which older programs would send as text.
	isComposed = "composed"
)

// encode returns an event as a line.
func encode(e talk.Event) ([]byte, error) {
	var r record
	switch e := e.(type) {
	case talk.Arrived:
		r = record{Is: isMessage, With: e.Conversation, ID: e.ID, From: e.From, Device: e.Device, Order: e.Order, Time: e.Time, Number: e.Number}
		r.setBody(e.Body)
		if e.Paged { // an older program would let it hide the real message
			r.Is, r.Instead, r.From, r.Sender, r.Text, r.PagedText = isName, isPaged, "", r.From, "", r.Text
		}
	case talk.Composed:
		r = record{Is: isComposed, With: e.Conversation, ID: e.ID, At: &e.At, Typed: e.Typed, PayloadKind: e.Kind, Payload: string(e.Payload)}
		r.setBody(e.Body)
	case talk.Queued:
		r = record{Is: isQueued, With: e.Conversation, ID: e.ID, Text: e.Text, At: &e.At}
	case talk.Settled:
		r = record{Is: isSettled, With: e.Conversation, ID: e.ID, Order: e.Order, Time: e.Time, Why: e.Refusal, Protection: e.Protection, Lifetime: e.Lifetime}
		if r.Rewritten = e.Rewritten != nil; r.Rewritten {
			r.setBody(*e.Rewritten)
		}
	case talk.Receipt:
		r = record{Is: isReceipt, With: e.Conversation, From: e.By, Delivered: e.Delivered, Read: e.ReadUpTo}
		for _, u := range e.Undelivered {
			r.Undelivered = append(r.Undelivered, [2]uint64{u.First, u.Last})
		}
	case talk.Readability:
		r = record{Is: isReadability, With: e.Conversation, ID: e.ID, Users: e.Users, Readable: e.Readable}
	case talk.ReadHere:
		r = record{Is: isRead, With: e.Conversation, Order: e.Order}
	case talk.Drafted:
		r = record{Is: isDraft, With: e.Conversation, Text: e.Text}
	case talk.Dropped:
		r = record{Is: isDropped, With: e.Conversation, ID: e.ID}
	case talk.ClockCompared:
		r = record{Is: isName, Instead: isClock, Ahead: e.Ahead}
	case talk.TimerOwed:
		r = record{Is: isName, Instead: isTimerOwed, With: e.Conversation, Time: e.From}
	case talk.Kept:
		r = record{Is: isName, Instead: isKept, With: e.Conversation, Time: e.UpTo}
	case talk.Absent:
		r = record{Is: isName, Instead: isAbsent, With: e.Conversation, SafetyNumber: e.Number}
	case talk.Returned:
		r = record{Is: isName, Instead: isReturned, With: e.Conversation}
	case talk.Named:
		r = record{Is: isName, From: e.User, Text: string(e.Name)}
	default:
		return nil, fmt.Errorf("a history cannot store %T", e)
	}
	b, err := json.Marshal(r)
	return append(b, '\n'), err
}

// decode parses a line. It sanitizes other users' text again, because the file may
// predate the current rules or have been edited.
func decode(b []byte) (talk.Event, error) {
	var r record
	if err := json.Unmarshal(b, &r); err != nil {
		return nil, err
	}
	r.Is = cmp.Or(r.Instead, r.Is)
	if r.Is != isName && r.Is != isClock && (r.Is != isDraft || r.With != "") {
		if err := talk.CheckPeer(r.With); err != nil {
			return nil, err
		}
	}
	switch r.Is {
	case isMessage, isPaged:
		r.From, r.Text = cmp.Or(r.Sender, r.From), cmp.Or(r.PagedText, r.Text)
		if err := talk.CheckPeer(r.From); err != nil {
			return nil, err
		}
		return talk.Arrived{Conversation: r.With, ID: r.ID, From: r.From, Device: r.Device, Order: r.Order, Time: r.Time,
			Body: r.body(), Number: r.Number, Paged: r.Is == isPaged}, nil
	case isComposed:
		if r.At == nil {
			return nil, errors.New("a composed record needs a time")
		}
		return talk.Composed{Conversation: r.With, ID: r.ID, Typed: r.Typed, At: *r.At, Body: r.body(), Kind: r.PayloadKind, Payload: []byte(r.Payload)}, nil
	case isQueued:
		q := talk.Queued{Conversation: r.With, ID: r.ID, Text: r.Text}
		if r.At != nil {
			q.At = *r.At
		}
		return q, nil
	case isSettled:
		e := talk.Settled{Conversation: r.With, ID: r.ID, Order: r.Order, Time: r.Time, Refusal: string(plain.Clean(r.Why)), Protection: r.Protection, Lifetime: r.Lifetime}
		if r.Rewritten {
			b := r.body()
			e.Rewritten = &b
		}
		return e, nil
	case isReceipt:
		e := talk.Receipt{Conversation: r.With, By: r.From, Delivered: r.Delivered, ReadUpTo: r.Read}
		for _, u := range r.Undelivered {
			e.Undelivered = append(e.Undelivered, talk.Range{First: u[0], Last: u[1]})
		}
		return e, nil
	case isReadability:
		return talk.Readability{Conversation: r.With, ID: r.ID, Users: r.Users, Readable: r.Readable}, nil
	case isRead:
		return talk.ReadHere{Conversation: r.With, Order: r.Order}, nil
	case isDraft:
		return talk.Drafted{Conversation: r.With, Text: r.Text}, nil
	case isDropped:
		return talk.Dropped{Conversation: r.With, ID: r.ID}, nil
	case isClock:
		return talk.ClockCompared{Ahead: r.Ahead}, nil
	case isTimerOwed:
		return talk.TimerOwed{Conversation: r.With, From: r.Time}, nil
	case isTimerUntold, isTimerUnsure: // only releases up to 0.9 use these records
		return talk.Named{}, nil
	case isKept:
		return talk.Kept{Conversation: r.With, UpTo: r.Time}, nil
	case isAbsent:
		return talk.Absent{Conversation: r.With, Number: r.SafetyNumber}, nil
	case isReturned:
		return talk.Returned{Conversation: r.With}, nil
	case isName:
		return talk.Named{User: r.From, Name: plain.Name(r.Text)}, nil
	default:
		return nil, fmt.Errorf("unknown record %q", r.Is)
	}
}
