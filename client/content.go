package client

import (
	"bytes"
	"cmp"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"mime"
	"slices"
	"strings"
	"time"

	"google.golang.org/protobuf/encoding/protojson"

	"github.com/rookery-im/rookery/client/internal/filecrypt"
	"github.com/rookery-im/rookery/client/internal/picture"
	contentpb "github.com/rookery-im/rookery/proto/rookery/content/v1"
)

const (
	emojiBytes = 64
	mediaBytes = 1 << 30 // no server accepts a larger file
	mediaSide  = 1 << 16 // pixels
)

// Errors of message content.
var (
	// ErrBadContent: the content is malformed, or does not suit its kind.
	ErrBadContent = errors.New("invalid content")
	// ErrUnknownContent: the content is encrypted, or of a type that this SDK does not know.
	ErrUnknownContent = errors.New("unknown content")
)

// ParseContent decodes and checks a payload, as docs/reference/content.md describes. The payload
// of KindText becomes the content's text.
//
// It makes a file's name safe to save under, and drops a content type, dimensions or a
// thumbnail that are out of bounds. Other text is as the sender wrote it: escape it for
// a terminal or a page.
func ParseContent(kind Kind, payload []byte) (*contentpb.Content, error) {
	content := &contentpb.Content{}
	switch {
	case kind <= KindText:
		content.Body = &contentpb.Content_Text{Text: strings.ToValidUTF8(string(payload), "\uFFFD")}
		return content, nil
	case kind == KindEncrypted || kind > KindCustom:
		return nil, fmt.Errorf("client: %w", ErrUnknownContent)
	}
	// The decoder's error would quote the payload, which must not reach a log.
	if (protojson.UnmarshalOptions{DiscardUnknown: true, RecursionLimit: 32}).Unmarshal(payload, content) != nil {
		return nil, fmt.Errorf("client: %w: the payload is not a Content in JSON", ErrBadContent)
	}
	if content.GetBody() == nil {
		return nil, fmt.Errorf("client: %w", ErrUnknownContent)
	}
	if edit := content.GetEdit(); edit.GetCustom() != nil {
		completeEdit(edit)
	}
	if err := checkContent(kind, content); err != nil {
		return nil, fmt.Errorf("client: %w: %w", ErrBadContent, err)
	}
	if m := content.GetMedia(); m != nil {
		m.Name, m.ContentType = safeFileName(m.GetName()), bareType(m.GetContentType())
		if max(m.GetWidth(), m.GetHeight()) > mediaSide {
			m.Width, m.Height = 0, 0
		}
		if !picture.IsThumbnail(m.GetThumbnail()) {
			m.Thumbnail = nil
		}
	}
	return content, nil
}

// completeEdit gives an edit and its new custom content one text. It drops content without a type.
func completeEdit(edit *contentpb.Edit) {
	edit.Text = cmp.Or(edit.GetText(), edit.GetCustom().GetText())
	edit.Custom.Text = edit.GetText()
	if edit.GetCustom().GetType() == "" {
		edit.Custom = nil
	}
}

// Content is ParseContent of the message. A reaction, an edit or a deletion applies to
// the message ReplyTo. The SDK keeps no history, so the program must check that this
// target is in the same conversation and, except for a reaction, from the same user.
// Message.RemovedBy has the exception for admins.
func (m *Message) Content() (*contentpb.Content, error) {
	return parseReply(m.Kind, m.Payload, m.ReplyTo)
}

// Content is as Message.Content.
func (p *Post) Content() (*contentpb.Content, error) { return parseReply(p.Kind, p.Payload, p.ReplyTo) }

func parseReply(kind Kind, payload []byte, replyTo string) (*contentpb.Content, error) {
	content, err := ParseContent(kind, payload)
	if err == nil && kind == KindControl && content.GetTimer() == nil && replyTo == "" {
		return nil, errNoTarget
	}
	return content, err
}

var errNoTarget = fmt.Errorf("client: %w: a reaction, an edit or a deletion needs the id of its target", ErrBadContent)

func checkContent(kind Kind, content *contentpb.Content) error {
	kinds := []Kind{KindControl}
	var err error
	switch body := content.GetBody().(type) {
	case nil:
		return errors.New("it is empty")
	case *contentpb.Content_Text:
		kinds = []Kind{KindText, KindStatus}
	case *contentpb.Content_Media:
		kinds, err = []Kind{KindImage, KindVideo, KindAudio, KindDocument, KindStatus}, checkPointer(body.Media)
	case *contentpb.Content_Location:
		kinds = []Kind{KindLocation}
		if l := body.Location; l == nil || !(math.Abs(l.GetLatitude()) <= 90 && math.Abs(l.GetLongitude()) <= 180) { // also refuses NaN
			err = errors.New("location: needs a latitude from -90 to 90 and a longitude from -180 to 180")
		}
	case *contentpb.Content_Contact:
		kinds = []Kind{KindContact}
		if c := body.Contact; c.GetName() == "" && c.GetUser() == "" && len(c.GetPhones())+len(c.GetEmails()) == 0 {
			err = errors.New("contact: is empty")
		}
	case *contentpb.Content_Custom:
		kinds = []Kind{KindCustom}
		if body.Custom.GetType() == "" {
			err = errors.New("custom.type: is empty")
		}
	case *contentpb.Content_Edit:
		if custom := body.Edit.GetCustom(); custom != nil && custom.GetType() == "" {
			err = errors.New("edit.custom.type: is empty")
		}
	case *contentpb.Content_Reaction:
		if len(body.Reaction.GetEmoji()) > emojiBytes {
			err = fmt.Errorf("reaction.emoji: may have at most %d bytes", emojiBytes)
		}
	}
	if !slices.Contains(kinds, kind) {
		return errors.New("the message's kind does not carry this content")
	}
	return err
}

// checkPointer checks the fields that a download depends on.
func checkPointer(m *contentpb.Media) error {
	sum, err := hex.DecodeString(m.GetSha256())
	switch {
	case !isMediaID(m.GetId()):
		return errors.New("media.id: is not a media id")
	case len(m.GetKey()) != 0 && len(m.GetKey()) != filecrypt.KeySize:
		return fmt.Errorf("media.key: must have %d bytes", filecrypt.KeySize)
	case err != nil || len(sum) != 32:
		return errors.New("media.sha256: must be 64 hexadecimal digits")
	case m.GetSize() > mediaBytes:
		return fmt.Errorf("media.size: may be at most %d", mediaBytes)
	}
	return nil
}

// bareType returns a content type without its parameters, or the type of unknown bytes.
func bareType(text string) string {
	kind, _, _ := mime.ParseMediaType(text)
	if !strings.Contains(kind, "/") || len(kind) > 255 {
		return octetStream
	}
	return kind
}

// ContentDraft is a draft of a message with any content. The error wraps ErrBadContent.
func ContentDraft(to Conversation, kind Kind, content *contentpb.Content) (Draft, error) {
	var payload bytes.Buffer
	err := checkContent(kind, content)
	if err == nil && kind == KindText {
		payload.WriteString(content.GetText())
	} else if err == nil {
		var text []byte
		if text, err = protojson.Marshal(content); err == nil {
			err = json.Compact(&payload, text) // protojson varies its spaces
		}
	}
	if err != nil {
		return Draft{}, fmt.Errorf("client: %w: %w", ErrBadContent, err)
	}
	return Draft{To: to, Kind: kind, Payload: payload.Bytes()}, nil
}

// LocationDraft is a draft of a location.
func LocationDraft(to Conversation, l *contentpb.Location) (Draft, error) {
	return ContentDraft(to, KindLocation, &contentpb.Content{Body: &contentpb.Content_Location{Location: l}})
}

// ContactDraft is a draft of a contact card.
func ContactDraft(to Conversation, c *contentpb.Contact) (Draft, error) {
	return ContentDraft(to, KindContact, &contentpb.Content{Body: &contentpb.Content_Contact{Contact: c}})
}

// CustomDraft is a draft of an application's own message. data is nil, or anything that encoding/json
// turns into an object. Clients that do not know the type show text.
func CustomDraft(to Conversation, customType string, data any, text string) (Draft, error) {
	custom, err := newCustom(customType, data, text)
	if err != nil {
		return Draft{}, err
	}
	return readable(ContentDraft(to, KindCustom, &contentpb.Content{Body: &contentpb.Content_Custom{Custom: custom}}))
}

// EditCustomDraft is a draft that replaces the type, data and text of one of the user's custom messages.
func EditCustomDraft(to Conversation, target, customType string, data any, text string) (Draft, error) {
	custom, err := newCustom(customType, data, text)
	if err != nil {
		return Draft{}, err
	}
	edit := &contentpb.Edit{Text: text, Custom: custom}
	return readable(controlDraft(to, target, &contentpb.Content{Body: &contentpb.Content_Edit{Edit: edit}}))
}

func newCustom(customType string, data any, text string) (*contentpb.Custom, error) {
	custom := &contentpb.Custom{}
	encoded, err := json.Marshal(map[string]any{"type": customType, "data": data, "text": text})
	if err != nil || protojson.Unmarshal(encoded, custom) != nil {
		return nil, fmt.Errorf("client: %w: custom.data: must be a JSON object", ErrBadContent)
	}
	return custom, nil
}

// readable refuses a draft that its recipients would refuse, as they do deep nesting.
func readable(d Draft, err error) (Draft, error) {
	if err == nil {
		_, err = ParseContent(d.Kind, d.Payload)
	}
	return d, err
}

// ReactionDraft is a draft that replaces the user's reaction to the message with the id
// target. An empty emoji removes it.
func ReactionDraft(to Conversation, target, emoji string) (Draft, error) {
	return controlDraft(to, target, &contentpb.Content{Body: &contentpb.Content_Reaction{Reaction: &contentpb.Reaction{Emoji: emoji}}})
}

// EditDraft is a draft that replaces the text or caption of one of the user's messages.
func EditDraft(to Conversation, target, text string) (Draft, error) {
	return controlDraft(to, target, &contentpb.Content{Body: &contentpb.Content_Edit{Edit: &contentpb.Edit{Text: text}}})
}

// DeleteDraft is a draft that asks every device to delete one of the user's messages.
// If it is encrypted, the client then also removes the message from the server's history.
func DeleteDraft(to Conversation, target string) (Draft, error) {
	return controlDraft(to, target, &contentpb.Content{Body: &contentpb.Content_Delete{Delete: &contentpb.Delete{}}})
}

// TimerDraft is a draft that asks every device to keep the conversation's later messages
// for this long, rounded up to seconds. Zero turns the timer off.
func TimerDraft(to Conversation, keep time.Duration) (Draft, error) {
	if keep < 0 || keep > math.MaxUint32*time.Second {
		return Draft{}, fmt.Errorf("client: %w: timer: must be from 0 to %d seconds", ErrBadContent, uint32(math.MaxUint32))
	}
	timer := &contentpb.Timer{Seconds: uint32((keep + time.Second - 1) / time.Second)}
	return controlDraft(to, "", &contentpb.Content{Body: &contentpb.Content_Timer{Timer: timer}})
}

func controlDraft(to Conversation, target string, content *contentpb.Content) (Draft, error) {
	if target == "" && content.GetTimer() == nil {
		return Draft{}, errNoTarget
	}
	d, err := ContentDraft(to, KindControl, content)
	d.ReplyTo = target
	return d, err
}
