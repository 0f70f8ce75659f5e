package client

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"iter"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/google/uuid"

	"github.com/rookery-im/rookery/client/internal/core"
)

// Incoming is a message in one call of a bot's Handler.
//
// A reply's id is derived from the incoming message and from the reply's position among the replies of one handler call. So
// a handler that runs again does not send its replies twice. The result of a repeated reply has Sent.Duplicate set, and its
// Order is normally 0.
//
// A direct reply goes only to the account that has sent the message, and never to a new account with the same user id.
// If the mailbox is full or the conversation remains unavailable, the reply stays queued, and the call returns a result
// whose Order is 0.
type Incoming struct {
	*Message
	// Client is the bot's client, for all other calls.
	Client *Client
	// Quiet is set if the message has failed so often that a failure of this call is not logged.
	Quiet bool

	replies atomic.Int64
	drafts  atomic.Int64 // streamed replies that are not sent yet
	leftOut []string     // the ids of the replies that earlier calls have sent
	queued  sync.Map     // has the ids of this call's replies, except the refused ones
	refused sync.Map     // the causes of this call's permanently refused replies

	timedOut atomic.Bool
}

// Text returns the text of a text message, and is empty for other kinds.
func (m *Incoming) Text() string {
	if m.Kind != KindText {
		return ""
	}
	return string(m.Payload)
}

// Reply sends a text to the message's conversation, and waits as Send does.
func (m *Incoming) Reply(ctx context.Context, text string) (Sent, error) {
	return m.ReplyWith(ctx, Draft{Kind: KindText, Payload: []byte(text)})
}

// ReplyWith is Reply for any content. It sets the draft's ID and To.
func (m *Incoming) ReplyWith(ctx context.Context, d Draft) (Sent, error) {
	return m.NewReply().SendDraft(ctx, d)
}

// ReplyStream shows a reply while its pieces arrive, as Stream does, and then sends the whole text.
// After an error among the pieces, it sends nothing and returns that error.
func (m *Incoming) ReplyStream(ctx context.Context, pieces iter.Seq2[string, error]) (Sent, error) {
	r := m.NewReply()
	for piece, err := range pieces {
		if err == nil {
			err = r.Add(ctx, piece)
		}
		if err != nil {
			return Sent{}, err
		}
	}
	return r.Send(ctx)
}

// NewReply reserves the next reply's id, for a handler that gets its pieces by callback.
func (m *Incoming) NewReply() *Reply {
	place := m.replies.Add(1) - 1
	sum := sha256.Sum256(fmt.Appendf(nil, "%s\n%s\n%s\n%d", m.Conversation, m.From.User, m.ID, place))
	sum[6], sum[8] = sum[6]&0x0f|0x80, sum[8]&0x3f|0x80 // version 8 and its variant, by RFC 9562
	return &Reply{ID: uuid.UUID(sum[:16]).String(), to: m}
}

// cause identifies an *Error, even after it has passed through a handler written in another language.
type cause struct {
	code   Code
	reason string
}

// isFinal reports whether a handler failed because a reply was refused permanently, so that a retry cannot succeed.
func (m *Incoming) isFinal(failure error) (isRefused bool) {
	if e, ok := errors.AsType[*Error](failure); ok {
		_, isRefused = m.refused.Load(cause{e.Code, e.Reason})
	}
	return isRefused
}

// knownDevice returns a device number that identifies the account to which a reply must go, or 0 in a group. A message from
// a backend has device number 0, so knownDevice then uses the account's first device.
func (m *Incoming) knownDevice() uint32 {
	if m.Conversation.Group != "" {
		return 0
	}
	return cmp.Or(m.From.Device, m.FirstDevice, 1)
}

// endDrafts withdraws the streamed replies that the handler has given up.
func (m *Incoming) endDrafts() {
	if m.drafts.Load() > 0 {
		_ = m.Client.Typing(context.Background(), m.Conversation, false) // a draft also ends with its connection
	}
}

// Reply is one reply that is being written. It is for one goroutine at a time.
type Reply struct {
	ID string

	to    *Incoming
	text  strings.Builder
	shown bool
}

// Add appends a piece to the text, and shows the text so far if it can. It fails if the text
// has become too long to send, or ctx has ended.
func (r *Reply) Add(ctx context.Context, piece string) error {
	c := r.to.Client
	if limit := c.Status().Limits.Payload; limit > 0 && r.text.Len()+len(piece) > limit {
		refusal := &Error{Code: ErrPayloadTooLarge, Message: fmt.Sprintf("a text may have at most %d bytes", limit)}
		r.noteRefusal(refusal)
		return wrap("reply", refusal)
	}
	r.text.WriteString(piece)
	if r.to.timedOut.Load() {
		return wrap("reply", context.DeadlineExceeded)
	}
	if slices.Contains(r.to.leftOut, r.ID) {
		return wrap("reply", ctx.Err())
	}

	if !r.shown {
		r.shown = true
		r.to.drafts.Add(1)
	}
	if r.text.Len() <= draftBytes {
		// The error is ignored, because Send will report it if it persists.
		_ = c.stream(ctx, r.to.Conversation, r.ID, r.text.String(), r.to.knownDevice())
	}
	return wrap("reply", ctx.Err())
}

// Send sends the text of all pieces, and waits as Client.Send does. A blank text is ErrInvalidArgument.
func (r *Reply) Send(ctx context.Context) (Sent, error) {
	if strings.TrimSpace(r.text.String()) == "" {
		return Sent{}, fmt.Errorf("client: reply: %w: the stream has no text, so nothing is sent", ErrInvalidArgument)
	}
	return r.SendDraft(ctx, Draft{Kind: KindText, Payload: []byte(r.text.String())})
}

// SendDraft is Send for other content than the pieces. If an earlier call of the handler has left
// this reply in the queue, it returns at once, with Sent.Duplicate and without an order.
func (r *Reply) SendDraft(ctx context.Context, d Draft) (Sent, error) {
	d.ID, d.To = r.ID, r.to.Conversation
	var sent Sent
	sending, err := r.StartSend(ctx, d)
	if err == nil {
		sent, err = sending.Wait(ctx)
	}

	if errors.Is(err, core.ErrDuplicate) {
		sent, err = Sent{ID: d.ID, To: d.To, Duplicate: true}, nil
	}
	if sent.Duplicate && !r.to.Quiet {
		r.to.Client.log().Warn("a reply is dropped as a duplicate, because an earlier attempt has sent one in its place", "conversation", d.To, "id", r.to.ID)
	}
	if r.shown && err == nil && !sent.Duplicate {
		r.shown = false
		r.to.drafts.Add(-1)
	}
	return sent, err
}

// StartSend is Client.StartSend for this reply. It sets the draft's ID and To.
func (r *Reply) StartSend(ctx context.Context, d Draft) (*Sending, error) {
	d.ID, d.To, d.knownDevice = r.ID, r.to.Conversation, r.to.knownDevice()
	// A handler call that has timed out must not reply, because a later attempt may already have replied.
	if r.to.timedOut.Load() {
		return nil, wrap("send", context.DeadlineExceeded)
	}
	if slices.Contains(r.to.leftOut, r.ID) {
		return nil, wrap("send", r.to.Client.translate(core.ErrDuplicate))
	}
	sending, err := r.to.Client.startSend(ctx, d, core.Queue{Reply: true})
	if err != nil {
		r.noteRefusal(err)
		return nil, err
	}
	r.to.queued.Store(r.ID, true)
	sending.refused = r.noteRefusal
	return sending, nil
}

func (r *Reply) noteRefusal(err error) {
	r.to.queued.Delete(r.ID)
	if e, ok := errors.AsType[*Error](err); ok && !e.Retryable {
		r.to.refused.Store(cause{e.Code, e.Reason}, true)
	}
}
