package history

import (
	"bytes"
	"cmp"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"google.golang.org/protobuf/proto"

	"github.com/rookery-im/rookery/actors/actor"
	"github.com/rookery-im/rookery/actors/dedup"
	"github.com/rookery-im/rookery/internal/domain/limits"
	clientpb "github.com/rookery-im/rookery/proto/rookery/client/v1"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// QuoteQuery answers CheckQuotes from a history, and from the entries that wait for delivery.
type QuoteQuery struct {
	Ask  *nodepb.Ask
	View View
	// Waiting visits the conversation's entries in a mailbox or a log.
	Waiting func(rows actor.Rows, visit func(*storepb.Entry)) error
}

// copies is what an actor holds of the messages with one id.
type copies struct {
	messages, edits []*storepb.Entry
	partial         bool // there was a version that is not among them
}

// Run implements actor.Query.
func (q QuoteQuery) Run(rows actor.Rows) (proto.Message, error) {
	check, byID := q.Ask.GetCheckQuotes(), map[string]*copies{}
	collect := func(e *storepb.Entry) {
		m := messageOf(e)
		if c := byID[string(m.GetId())]; c != nil && !e.GetEmptied() {
			c.add(&c.messages, e)
		}
		if c := byID[string(m.GetReplyTo())]; c != nil && m.GetFrom() == check.GetAuthor() && isEdit(m) {
			c.add(&c.edits, e)
		}
	}

	for _, quote := range check.GetQuotes() {
		c := &copies{}
		byID[string(quote.GetId())] = c
		records, err := q.View.Find(rows, check.GetConversation(), quote.GetId())
		if err != nil {
			return nil, err
		}
		for _, r := range slices.DeleteFunc(records, (*Record).GetDeleted) {
			for _, e := range r.Frames() {
				collect(e)
			}
			c.partial = c.partial || len(c.edits) > 0 && len(r.GetReplaced()) > 0 // a record keeps only its last edit
		}
	}
	err := q.Waiting(rows, collect)

	answer := &nodepb.QuoteVerdicts{}
	for _, quote := range check.GetQuotes() {
		answer.Verdicts = append(answer.Verdicts, byID[string(quote.GetId())].verdict(check.GetAuthor(), quote))
	}
	return &nodepb.Answer{Request: q.Ask.GetRequest(), Body: &nodepb.Answer_Quotes{Quotes: answer}}, err
}

func isEdit(m *storepb.Message) bool { return isControl(m) && contentOf(m).GetEdit() != nil }

func (c *copies) add(list *[]*storepb.Entry, e *storepb.Entry) {
	if len(c.messages)+len(c.edits) == limits.ReportCopies {
		c.partial = true
		return
	}
	*list = append(*list, e)
}

// verdict accepts any version that the author has written. The same words from another user differ.
func (c *copies) verdict(author string, quote *nodepb.CheckQuotes_Quote) nodepb.QuoteVerdicts_Verdict {
	if len(quote.GetPayload()) == 0 { // the reporter has quoted nothing
		return nodepb.QuoteVerdicts_UNKNOWN
	}
	certain := len(c.messages) > 0 && !c.partial
	for _, e := range c.messages {
		switch m := messageOf(e); {
		case dedup.IsEncrypted(m) || len(m.GetPayloads()) > 0:
			certain = false
		case m.GetFrom() == author && c.anyVersionIs(e, quote):
			return nodepb.QuoteVerdicts_MATCHES
		}
	}
	if certain {
		return nodepb.QuoteVerdicts_DIFFERS
	}
	return nodepb.QuoteVerdicts_UNKNOWN
}

func (c *copies) anyVersionIs(e *storepb.Entry, quote *nodepb.CheckQuotes_Quote) bool {
	return isQuoted(messageOf(e), quote) || slices.ContainsFunc(c.edits, func(edit *storepb.Entry) bool {
		edited := &Record{}
		edited.Entry, edited.Controls = e, []*storepb.Entry{edit}
		return isQuoted(messageOf(edited.Current()), quote)
	})
}

// isQuoted compares content and not bytes, because apps keep a message decoded and encode it again for a report.
func isQuoted(m *storepb.Message, quote *nodepb.CheckQuotes_Quote) bool {
	const text = uint32(clientpb.Kind_TEXT)
	switch kind := cmp.Or(m.GetKind(), text); {
	case kind != quote.GetKind():
		return false
	case bytes.Equal(m.GetPayload(), quote.GetPayload()):
		return true
	case kind == text:
		return utf8.Valid(m.GetPayload()) && asRead(string(m.GetPayload())) == asRead(string(quote.GetPayload()))
	}

	held, quoted := contentOf(m), contentOf(&storepb.Message{Payload: quote.GetPayload()})
	if a, b := held.GetMedia(), quoted.GetMedia(); a != nil && b != nil {
		a.Caption, b.Caption = asRead(a.GetCaption()), asRead(b.GetCaption())
		if len(b.GetThumbnail()) == 0 { // it would use up the report's space
			a.Thumbnail = nil
		}
	}
	return held.GetBody() != nil && proto.Equal(held, quoted)
}

// asRead drops what a terminal changes in a text: the kind and amount of white space, and the characters that select a glyph.
func asRead(text string) string {
	return strings.Join(strings.Fields(strings.Map(func(r rune) rune {
		if unicode.In(r, unicode.Variation_Selector, unicode.Join_Control) {
			return -1
		}
		return r
	}, text)), " ")
}
