package client

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"time"
	"unicode/utf8"

	"github.com/google/uuid"
	"google.golang.org/protobuf/types/known/durationpb"
	"google.golang.org/protobuf/types/known/timestamppb"

	"github.com/rookery-im/rookery/client/internal/core"
	clientpb "github.com/rookery-im/rookery/proto/rookery/client/v1"
)

func (c Conversation) proto() *clientpb.Conversation {
	if c.Group != "" {
		return &clientpb.Conversation{Peer: &clientpb.Conversation_Group{Group: c.Group}}
	}
	return &clientpb.Conversation{Peer: &clientpb.Conversation_User{User: c.User}}
}

// check rejects a conversation that cannot be encoded; field is its name in the
// protocol.
func (c Conversation) check(field string) error {
	if (c.User == "") == (c.Group == "") {
		return fmt.Errorf("%w: a conversation has a user or a group", ErrInvalidArgument)
	}
	if c.User != "" {
		return checkText(field+".user", c.User)
	}
	return checkText(field+".group", c.Group)
}

// checkText rejects invalid UTF-8. Protobuf could not encode the frame, and every
// resend would end the connection.
func checkText(field, text string) error {
	if !utf8.ValidString(text) {
		return fmt.Errorf("%w: %s: must be UTF-8", ErrInvalidArgument, field)
	}
	return nil
}

func conversation(c *clientpb.Conversation) Conversation {
	return Conversation{User: c.GetUser(), Group: c.GetGroup()}
}

func deviceOf(d *clientpb.Device) Device { return Device{User: d.GetUser(), Device: d.GetDevice()} }

func devicesOf(list []*clientpb.Device) []Device {
	var out []Device
	for _, d := range list {
		out = append(out, deviceOf(d))
	}
	return out
}

func timeOf(t *timestamppb.Timestamp) time.Time {
	if t == nil {
		return time.Time{}
	}
	return t.AsTime()
}

func (d Draft) check() error {
	if err := d.To.check("send.to"); err != nil {
		return err
	}
	for i, p := range d.Payloads {
		if err := checkText(fmt.Sprintf("send.payloads[%d].user", i), p.User); err != nil {
			return err
		}
	}
	for _, id := range slices.Concat(d.Mentions, d.Media) {
		if err := checkText("send.mentions and send.media", id); err != nil {
			return err
		}
	}
	return checkText("send.replyTo", d.ReplyTo)
}

// files returns Media, and the file that the payload points to.
func (d Draft) files() []string {
	ids := slices.Clone(d.Media)
	if d.Kind >= KindImage && d.Kind <= KindDocument {
		if content, err := ParseContent(d.Kind, d.Payload); err == nil && !slices.Contains(ids, content.GetMedia().GetId()) {
			ids = append(ids, content.GetMedia().GetId())
		}
	}
	return ids
}

// proto is the draft as a frame, with an id.
func (d Draft) proto() (*clientpb.Send, error) {
	if err := d.check(); err != nil {
		return nil, err
	}
	s := &clientpb.Send{
		To: d.To.proto(), Kind: clientpb.Kind(d.Kind), Payload: bytes.Clone(d.Payload), ReplyTo: d.ReplyTo, Push: clientpb.Send_Push(d.Push),
		Mentions: slices.Clone(d.Mentions), Media: d.files(),
	} // payloads are copied, so the caller may reuse its buffers
	if d.TTL != 0 {
		s.Ttl = durationpb.New(d.TTL)
	}
	for _, p := range d.Payloads {
		s.Payloads = append(s.Payloads, &clientpb.DevicePayload{User: p.User, Device: p.Device.Device, Payload: bytes.Clone(p.Payload)})
	}
	if d.ID == "" {
		id, err := uuid.NewV7()
		if err != nil {
			return nil, fmt.Errorf("make an id: %w", err)
		}
		s.Id = id.String()
		return s, nil
	}
	id, err := uuid.Parse(d.ID)
	if err != nil || len(d.ID) != 36 {
		return nil, fmt.Errorf("%w: send.id: %q is not a UUID", ErrInvalidArgument, d.ID)
	}
	if id == uuid.Nil { // the server's error could not name it, so it would wait forever
		return nil, fmt.Errorf("%w: send.id: must not be the nil UUID", ErrInvalidArgument)
	}
	s.Id = id.String()
	return s, nil
}

func draft(s *clientpb.Send) Draft {
	d := Draft{
		ID: s.GetId(), To: conversation(s.GetTo()), Kind: kind(s.GetKind()), Payload: bytes.Clone(s.GetPayload()), ReplyTo: s.GetReplyTo(),
		TTL: s.GetTtl().AsDuration(), Push: Push(s.GetPush()), Mentions: slices.Clone(s.GetMentions()), Media: slices.Clone(s.GetMedia()),
		SafetyNumber: safetyNumberOf(s), Lifetime: storedLifetime(localFields(s)),
	}
	for _, p := range s.GetPayloads() {
		d.Payloads = append(d.Payloads, DevicePayload{Device: Device{User: p.GetUser(), Device: p.GetDevice()}, Payload: bytes.Clone(p.GetPayload())})
	}
	return d
}

func kind(k clientpb.Kind) Kind {
	if k == clientpb.Kind_KIND_UNSPECIFIED {
		return KindText
	}
	return Kind(k)
}

func errorOf(e *clientpb.Error) error {
	if e == nil {
		return nil
	}
	return &Error{
		Code: Code(e.GetCode()), Reason: e.GetReason(), Message: e.GetMessage(), Retryable: e.GetRetryable(),
		RetryAfter: time.Duration(e.GetRetryAfterMs()) * time.Millisecond,
		Missing:    devicesOf(e.GetMissing()), Extra: devicesOf(e.GetExtra()), SafetyNumber: safetyNumberOf(e),
	}
}

func sentOf(r core.Result) Sent {
	s := r.Sent
	if s == nil {
		return Sent{}
	}
	sent := Sent{ID: s.GetId(), To: conversation(s.GetConversation()), Order: s.GetOrder(), Time: Time(s.GetTime()), Duplicate: s.GetDuplicate(), Encrypted: r.Encrypted}
	if r.Encrypted {
		sent.Lifetime = storedLifetime(r.Local)
	}
	if m := r.Rewritten; m != nil {
		sent.Rewritten = &Rewrite{Kind: kind(m.GetKind()), Payload: m.GetPayload(), ReplyTo: m.GetReplyTo()}
	}
	return sent
}

func statusOf(s core.Status) Status {
	err := s.Err
	if s.Phase == core.Stopped {
		err = stopError(s.Reason, s.Err)
	}
	return Status{
		State: State(s.Phase), Err: err, RetryAt: s.RetryAt, Self: Device{User: s.User, Device: s.Device}, Node: s.Node, Unsent: s.Unsent, History: s.History,
		Cannot: Rules(s.Cannot), Erasures: s.Erasures,
		Limits: Limits{
			Payload: int(s.Limits.GetPayload()), DevicePayloads: int(s.Limits.GetDevicePayloads()), Signal: int(s.Limits.GetSignal()),
			InFlightPerConversation: int(s.Limits.GetInFlightPerConversation()), InFlight: int(s.Limits.GetInFlight()), Watched: int(s.Limits.GetWatched()),
		},
	}
}

// eventOf is the application's view of an event.
func eventOf(e core.Event) Event {
	switch e := e.(type) {
	case Event: // from the cipher
		return e
	case *clientpb.Deliver:
		return &Message{
			Seq: e.GetSeq(), ID: e.GetId(), From: deviceOf(e.GetFrom()), Conversation: conversation(e.GetConversation()),
			Order: e.GetOrder(), Time: Time(e.GetTime()), Kind: kind(e.GetKind()), ReplyTo: e.GetReplyTo(), Payload: e.GetPayload(),
			Mentions: e.GetMentions(), RemovedBy: e.GetRemovedBy(), Expires: Time(e.GetExpires()), FirstDevice: e.GetFirstDevice(),
			Lifetime: lifetimeOf(e.GetLifetime()),
		}
	case *clientpb.Receipt:
		r := &Receipt{
			Seq: e.GetSeq(), Conversation: conversation(e.GetConversation()), By: e.GetBy(),
			DeliveredUpTo: e.GetDeliveredUpTo(), ReadUpTo: e.GetReadUpTo(),
		}
		for _, u := range e.GetUndelivered() {
			r.Undelivered = append(r.Undelivered, OrderRange{First: u.GetFirst(), Last: u.GetLast()})
		}
		return r
	case *clientpb.GroupEvent:
		return groupEventOf(e)
	case *clientpb.Post:
		return postOf(e)
	case *core.Ended:
		return unsubscribedOf(e)
	case *clientpb.DeviceEvent:
		d := &DevicesChanged{Seq: e.GetSeq(), Unlinked: e.GetUnlinked()}
		for _, l := range e.GetLinked() {
			d.Linked = append(d.Linked, DeviceInfo{Device: l.GetDevice(), Name: l.GetName(), LinkedAt: timeOf(l.GetLinkedAt())})
		}
		return d
	case *clientpb.Presence:
		return &Presence{User: e.GetUser(), Online: e.GetOnline(), LastSeen: timeOf(e.GetLastSeen())}
	case *clientpb.TypingNotice:
		return &Typing{From: deviceOf(e.GetFrom()), Conversation: conversation(e.GetConversation()), On: e.GetOn(), ID: e.GetId(), Draft: e.GetDraft()}
	case *clientpb.Signal:
		return &Signal{From: deviceOf(e.GetFrom()), Bytes: e.GetBytes()}
	case *clientpb.Drained:
		return &Drained{Seq: e.GetSeq(), Skipped: e.GetSkipped()}
	case *core.Result:
		return &Settled{ID: e.ID, To: conversation(e.To), Sent: sentOf(*e), Err: errorOf(e.Refusal)}
	case *core.Delay:
		return &Delayed{ID: e.ID, To: conversation(e.To), Err: errorOf(e.Refusal), RetryAt: e.Until}
	case *core.Refused:
		return &Refused{What: e.What, Err: errorOf(e.Refusal)}
	case *core.Changed:
		return &StateChanged{Status: statusOf(e.Status)}
	default:
		return nil
	}
}

// stopError converts the machine's stop reason to a sentinel error.
func stopError(w core.StopReason, err error) error {
	why := map[core.StopReason]error{
		core.Closed: ErrClosed, core.Displaced: ErrDisplaced, core.Unlinked: ErrUnlinked,
		core.Unauthenticated: ErrUnauthenticated, core.Malformed: ErrProtocol, core.StoreBroken: ErrStore,
	}[w]
	switch {
	case err == nil:
		return why
	case errors.Is(err, why):
		return err
	}
	return fmt.Errorf("%w: %w", why, err)
}
