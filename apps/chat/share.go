package chat

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/google/uuid"
	"google.golang.org/protobuf/encoding/protojson"

	"github.com/rookery-im/rookery/apps/chat/talk"
	"github.com/rookery-im/rookery/client"
	clientpb "github.com/rookery-im/rookery/proto/rookery/client/v1"
)

// docs/internals/encryption.md specifies the history file, which the web app reads and writes too.
const (
	historyBytes   = 64 << 20
	historyTimeout = 5 * time.Minute
	plainOnWire    = "plain"
)

// sharedMessage is a line of a history file, for writing.
type sharedMessage struct {
	ID            string            `json:"id"`
	Conversation  map[string]string `json:"conversation"`
	From          sharedDevice      `json:"from"`
	Order         uint64            `json:"order,string"`
	Time          uint64            `json:"time,string"`
	Kind          string            `json:"kind"`
	ReplyTo       string            `json:"replyTo,omitempty"`
	Payload       []byte            `json:"payload,omitempty"`
	Protection    talk.Protection   `json:"protection"`
	UnreadableFor []string          `json:"unreadableFor,omitempty"`
	Lifetime      talk.Lifetime     `json:"lifetime,omitzero"`
}

// importedMessage is a line of a history file, as it was read.
type importedMessage struct {
	*client.Message
	unreadableFor []string
}

type sharedDevice struct {
	User   string `json:"user"`
	Device uint32 `json:"device"`
}

// shareHistory uploads the history, and sends its pointer to a device.
func (d *controller) shareHistory(ctx context.Context, device uint32, history []talk.Event) ([]string, error) {
	file, err := encodeHistory(history)
	if err != nil {
		return nil, err
	}
	draft, err := d.sdk.Attach(ctx, client.With(d.model.Me), client.Attachment{
		Data: bytes.NewReader(file), Size: int64(len(file)), Kind: client.KindDocument, Name: "history.jsonl",
	})
	if err != nil {
		return nil, fmt.Errorf("the history was not sent (/share %d tries again): %s", device, explainTransfer(err, true))
	}
	if err := d.sdk.SendHistory(ctx, device, draft.Payload); err != nil {
		return nil, err
	}
	return []string{fmt.Sprintf("the history is on its way to device %d", device)}, nil
}

// encodeHistory writes the messages among a model's events. It drops the oldest if there are too many.
func encodeHistory(events []talk.Event) ([]byte, error) {
	var messages []talk.Arrived
	unreadable := map[[2]string][]string{} // by conversation and id
	for _, e := range events {
		if r, ok := e.(talk.Readability); ok {
			unreadable[[2]string{r.Conversation, r.ID}] = r.Users
		}
		a, ok := e.(talk.Arrived)
		if ok && a.Body.Kind == talk.KindDeleted { // an empty message, and its deletion
			deletion := talk.Arrived{Conversation: a.Conversation, From: a.From, Time: a.Time + 1, Body: talk.Body{Kind: talk.KindDeletion, ReplyTo: a.ID}}
			a.Body = talk.Body{}
			messages = append(messages, a, deletion)
		} else if ok {
			messages = append(messages, a)
		}
	}
	slices.SortStableFunc(messages, func(a, b talk.Arrived) int { return cmp.Compare(a.Time, b.Time) })
	header, err := encodeHeader(events)
	if err != nil {
		return nil, err
	}
	var lines [][]byte
	size := len(header)
	for _, a := range slices.Backward(messages) {
		draft, err := draftOf(a)
		if err != nil {
			continue
		}
		m := shared(a, draft)
		m.UnreadableFor = unreadable[[2]string{a.Conversation, a.ID}]
		line, err := json.Marshal(m)
		if err != nil {
			return nil, err
		}
		if size += len(line) + 1; size > historyBytes {
			break
		}
		lines = append(lines, append(line, '\n'))
	}
	lines = append(lines, header)
	slices.Reverse(lines)
	return slices.Concat(lines...), nil
}

func shared(a talk.Arrived, draft client.Draft) sharedMessage {
	with := "user"
	if talk.IsGroup(a.Conversation) {
		with = "group"
	}
	if a.ID == "" { // the model keeps no ids of changes, so each export derives the same one
		a.ID = uuid.NewSHA1(uuid.Nil, fmt.Appendf(nil, "%s %s %s %d", a.Body.Kind, a.Body.ReplyTo, a.From, a.Time)).String()
	}
	return sharedMessage{
		ID: a.ID, Conversation: map[string]string{with: a.Conversation}, From: sharedDevice{a.From, a.Device}, Order: a.Order, Time: a.Time,
		Kind: clientpb.Kind(draft.Kind).String(), ReplyTo: a.Body.ReplyTo, Payload: draft.Payload, Protection: cmp.Or(a.Body.Protection, plainOnWire),
		Lifetime: a.Body.Lifetime,
	}
}

// draftOf rebuilds a message's kind and payload. It fails for a line whose content the history lacks.
func draftOf(a talk.Arrived) (client.Draft, error) {
	b, to := a.Body, conversation(a.Conversation)
	switch b.Kind {
	case talk.KindReaction:
		return client.ReactionDraft(to, b.ReplyTo, string(b.Text))
	case talk.KindEdit:
		return client.EditDraft(to, b.ReplyTo, string(b.Text))
	case talk.KindDeletion:
		return client.DeleteDraft(to, b.ReplyTo)
	case talk.KindTimer: // the vault needs it, to drop the messages that follow
		return client.TimerDraft(to, b.Timer())
	case "", kinds[client.KindLocation], kinds[client.KindContact], kinds[client.KindCustom]:
		return client.Draft{Kind: client.KindText, Payload: []byte(b.Display())}, nil
	}
	for kind, name := range kinds {
		if name != b.Kind || b.File == "" {
			continue
		}
		content, err := client.ParseContent(kind, []byte(b.File))
		if err != nil || content.GetMedia() == nil {
			break
		}
		content.GetMedia().Caption = string(b.Text)
		return client.ContentDraft(to, kind, content)
	}
	return client.Draft{}, client.ErrUnknownContent
}

// importHistory stores another device's history. The SDK delivers its pointer again after a crash,
// and the model skips the messages that it has.
func (d *controller) importHistory(ctx context.Context, e *client.TrustChanged, names *groupNames) error {
	file, err := d.downloadHistory(ctx, e.History)
	if ctx.Err() != nil {
		return ctx.Err()
	}
	messages, damaged, formatErr := decodeHistory(file)
	if err = cmp.Or(err, formatErr); err != nil {
		d.deliver(ctx, update{notice: fmt.Sprintf("the history did not arrive (/share %d on the other device sends it again): %s",
			d.sdk.Status().Self.Device, explainTransfer(err, false))})
		return nil
	}
	if err := d.importMessages(ctx, messages, decodeReceipts(file), names); err != nil {
		return err
	}
	notice := arrivalNotice(file, e.Device.Device)
	if notice == "" {
		return nil
	}
	if damaged > 0 {
		notice += ", without " + count(damaged, "damaged line")
	}
	d.deliver(ctx, update{notice: notice})
	return nil
}

// arrivalNotice describes a history file. The web app sends its messages in parts. Its further parts
// repeat the messages that have files, and get no notice.
func arrivalNotice(file []byte, device uint32) string {
	var header struct {
		Part struct {
			Stage              string
			Done, Count, Total int
		}
	}
	first, _, _ := bytes.Cut(file, []byte("\n"))
	_ = json.Unmarshal(first, &header) // without a part, the file is the whole history
	switch p := header.Part; {
	case p.Stage == "files":
		return ""
	case p.Done+p.Count < p.Total:
		return fmt.Sprintf("the history of device %d is arriving: %d of %d messages", device, p.Done+p.Count, p.Total)
	}
	return fmt.Sprintf("the history of device %d has arrived", device)
}

func (d *controller) importMessages(ctx context.Context, messages []importedMessage, receipts map[string]talk.Receipt, names *groupNames) error {
	for _, m := range messages {
		if err := d.apply(ctx, names.before(ctx, m.Message)); err != nil {
			return err
		}
	}
	e := importOf(messages)
	e.Receipts = receipts
	return d.apply(ctx, e)
}

func importOf(messages []importedMessage) (e talk.Imported) {
	for _, m := range messages {
		e.Messages = append(e.Messages, arrived(m.Message))
		if len(m.unreadableFor) > 0 {
			e.Reports = append(e.Reports, talk.Readability{Conversation: m.Conversation.String(), ID: m.ID, Users: m.unreadableFor})
		}
	}
	return e
}

func (d *controller) downloadHistory(ctx context.Context, pointer []byte) ([]byte, error) {
	content, err := client.ParseContent(client.KindDocument, pointer)
	if err != nil {
		return nil, err
	}
	if content.GetMedia().GetSize() > historyBytes {
		return nil, fmt.Errorf("it is larger than %s", fileSize(historyBytes))
	}
	ctx, cancel := context.WithTimeout(ctx, historyTimeout)
	defer cancel()
	return d.sdk.ReadMedia(ctx, content.GetMedia(), nil)
}

// decodeHistory parses a history file, and counts the lines that it skips.
func decodeHistory(file []byte) (messages []importedMessage, damaged int, err error) {
	first, rest, _ := bytes.Cut(file, []byte("\n"))
	var header struct{ History int }
	if json.Unmarshal(first, &header) != nil || header.History != 1 {
		return nil, 0, errors.New("its format is unknown; upgrade rookery chat")
	}
	for line := range bytes.Lines(rest) {
		if m := decodeMessage(line); m != nil {
			messages = append(messages, *m)
		} else if len(bytes.TrimSpace(line)) > 0 {
			damaged++
		}
	}
	return messages, damaged, nil
}

func decodeMessage(line []byte) *importedMessage {
	var f clientpb.Deliver
	var extra struct {
		Protection    client.Protection
		UnreadableFor []string
	}
	if (protojson.UnmarshalOptions{DiscardUnknown: true}).Unmarshal(line, &f) != nil || json.Unmarshal(line, &extra) != nil {
		return nil
	}
	if extra.Protection == plainOnWire {
		extra.Protection = client.Plain
	}
	peer := cmp.Or(f.GetConversation().GetGroup(), f.GetConversation().GetUser())
	if f.GetId() == "" || f.GetTime() == 0 || talk.CheckPeer(peer) != nil || talk.CheckPeer(f.GetFrom().GetUser()) != nil {
		return nil
	}
	return &importedMessage{&client.Message{
		ID: f.GetId(), Conversation: conversation(peer), From: client.Device{User: f.GetFrom().GetUser(), Device: f.GetFrom().GetDevice()},
		Order: f.GetOrder(), Time: client.Time(f.GetTime()), ReplyTo: f.GetReplyTo(), Payload: f.GetPayload(), Protection: extra.Protection,
		Kind: client.Kind(min(max(f.GetKind(), clientpb.Kind_TEXT), 255)), Mentions: f.GetMentions(), RemovedBy: f.GetRemovedBy(),
		Lifetime: client.Timer{Seconds: f.GetLifetime().GetSeconds(), Time: client.Time(f.GetLifetime().GetTime())},
	}, extra.UnreadableFor}
}
