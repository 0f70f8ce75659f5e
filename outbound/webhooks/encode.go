package webhooks

import (
	"encoding/base64"
	"encoding/json"
	"fmt"
	"time"

	"google.golang.org/protobuf/encoding/protojson"

	"github.com/rookery-im/rookery/internal/domain/frames"
	"github.com/rookery-im/rookery/internal/domain/hook"
	"github.com/rookery-im/rookery/internal/domain/ident"
	"github.com/rookery-im/rookery/internal/domain/job"
	"github.com/rookery-im/rookery/moderation"
	clientpb "github.com/rookery-im/rookery/proto/rookery/client/v1"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// The JSON of a request. Fields that frames have too are spelled as there, with 64-bit numbers
// as strings.
type (
	envelope struct {
		Type      string `json:"type"`
		Timestamp string `json:"timestamp"`
		Data      any    `json:"data"`
	}
	sender struct {
		User   string  `json:"user"`
		Device *uint32 `json:"device,omitempty"`
	}
	recipient struct {
		User   string `json:"user,omitempty"`
		Group  string `json:"group,omitempty"`
		Status bool   `json:"status,omitempty"`
	}
	message struct {
		ID        string          `json:"id"`
		From      sender          `json:"from"`
		To        recipient       `json:"to"`
		Order     uint64          `json:"order,string"`
		Time      uint64          `json:"time,string"`
		Kind      any             `json:"kind"`
		ReplyTo   string          `json:"replyTo,omitempty"`
		Payload   string          `json:"payload"`
		Payloads  []devicePayload `json:"payloads,omitempty"`
		Media     []string        `json:"media,omitempty"`
		Mentions  []string        `json:"mentions,omitempty"`
		RemovedBy string          `json:"removedBy,omitempty"`
	}
	devicePayload struct {
		User    string `json:"user"`
		Device  uint32 `json:"device"`
		Payload string `json:"payload"`
	}
	receipt struct {
		From        sender       `json:"from"`
		To          recipient    `json:"to"`
		Order       uint64       `json:"order,string"`
		Undelivered []orderRange `json:"undelivered,omitempty"`
	}
	orderRange struct {
		First uint64 `json:"first,string"`
		Last  uint64 `json:"last,string"`
	}
	account struct {
		User       string `json:"user"`
		Name       string `json:"name,omitempty"`
		Device     uint32 `json:"device,omitempty"`
		DeviceName string `json:"deviceName,omitempty"`
	}
)

const timeFormat = "2006-01-02T15:04:05.000Z"

// encode returns the body of a job's request. It is the same in every attempt.
func encode(j job.Job) ([]byte, error) {
	var e storepb.WebhookEvent
	if err := e.UnmarshalVT(j.GetBody()); err != nil {
		return nil, fmt.Errorf("decode the event: %w", err)
	}
	out := envelope{Type: hook.Type(e.GetType()).String(), Timestamp: time.UnixMilli(int64(j.GetCreated())).UTC().Format(timeFormat)}
	to := recipient{User: e.GetUser(), Group: e.GetGroup()}
	switch {
	case out.Type == "":
		return nil, fmt.Errorf("unknown event type %d", e.GetType())
	case e.GetMessage() != nil:
		out.Data = messageData(e.GetMessage(), to)
	case e.GetReceipt() != nil:
		out.Data = receiptData(e.GetReceipt(), to)
	case e.GetReport() != nil:
		out.Data = moderation.ReportOf(e.GetReport())
	case e.GetChange() != nil:
		var err error
		if out.Data, err = changeData(e.GetChange()); err != nil {
			return nil, err
		}
	default:
		out.Data = account{User: e.GetUser(), Name: e.GetName(), Device: e.GetDevice().GetDevice(), DeviceName: e.GetDevice().GetName()}
	}
	return json.Marshal(out)
}

func messageData(m *storepb.Message, to recipient) message {
	out := message{
		ID: ident.MessageIDString(m.GetId()), From: sender{m.GetFrom(), &m.Device}, To: to, Order: m.GetOrder(), Time: m.GetTime(), Kind: m.GetKind(),
		ReplyTo: ident.MessageIDString(m.GetReplyTo()), Payload: base64.StdEncoding.EncodeToString(m.GetPayload()),
		Media: m.GetMedia(), Mentions: m.GetMentions(), RemovedBy: m.GetRemovedBy(),
	}
	if name, ok := clientpb.Kind_name[int32(m.GetKind())]; ok {
		out.Kind = name
	}
	for _, p := range m.GetPayloads() {
		out.Payloads = append(out.Payloads, devicePayload{to.User, p.GetDevice(), base64.StdEncoding.EncodeToString(p.GetPayload())})
	}
	return out
}

// receiptData takes a watermark of which either delivered or read is set.
func receiptData(w *storepb.Watermark, to recipient) receipt {
	out := receipt{From: sender{User: w.GetPeer()}, To: to, Order: max(w.GetDelivered(), w.GetRead())}
	for _, r := range w.GetUndelivered() {
		out.Undelivered = append(out.Undelivered, orderRange{r.GetFirst(), r.GetLast()})
	}
	return out
}

// changeData is the frame groupEvent, without a seq.
func changeData(e *storepb.GroupEvent) (json.RawMessage, error) {
	frame, err := frames.EntryFrame(&storepb.Entry{Body: &storepb.Entry_GroupEvent{GroupEvent: e}}, 0)
	if err != nil {
		return nil, err
	}
	return protojson.Marshal(frame.GetGroupEvent())
}

// sending is the request of the before-send hook. The message has no order yet.
func sending(user string, device uint32, m *nodepb.Send, now time.Time) envelope {
	to := recipient{User: m.GetTo(), Status: m.GetTo() == ""}
	if frames.IsGroup(m.GetTo()) {
		to = recipient{Group: m.GetTo()}
	}
	data := messageData(&storepb.Message{
		Id: m.GetId(), From: user, Device: device, Time: uint64(now.UnixMilli()) << 16, Kind: m.GetKind(),
		ReplyTo: m.GetReplyTo(), Payload: m.GetPayload(), Media: m.GetMedia(), Mentions: m.GetMentions(),
	}, to)
	for _, p := range m.GetPayloads() {
		data.Payloads = append(data.Payloads, devicePayload{p.GetUser(), p.GetDevice(), base64.StdEncoding.EncodeToString(p.GetPayload())})
	}
	return envelope{Type: "message.sending", Timestamp: now.UTC().Format(timeFormat), Data: data}
}
