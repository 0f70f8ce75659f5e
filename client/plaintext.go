package client

import (
	"bytes"
	"context"
	"errors"
	"net/http"
	"slices"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/rookery-im/rookery/client/internal/core"
	clientpb "github.com/rookery-im/rookery/proto/rookery/client/v1"
)

// ReasonEncrypted is a reason of ErrFailedPrecondition: the conversation is encrypted, and this
// client has neither Config.Encrypt nor Config.AllowPlaintext.
const ReasonEncrypted = "encrypted"

const (
	pathIdentities = "/v1/identities"
	usersPerLookup = 100
	lookupsKept    = 16384
	// How long the answer counts that a user has never had keys. An event reports the first keys only of this user.
	ownKeylessTime, otherKeylessTime = 10 * time.Minute, 2 * time.Second
	// firstEpoch is for a group that the server does not describe to this user. No encrypted group has it.
	firstEpoch = 1
)

// plaintextGuard keeps a client without encryption from writing into encrypted conversations, where the
// server would accept plaintext. web/client/src/plaintext.ts has the same rules. Only the loop's goroutine
// uses the guard.
type plaintextGuard struct {
	c       *Client
	self    Conversation // known from the first welcome on
	lookups map[Conversation]*lookup
}

// lookup is the server's answer about a conversation.
type lookup struct {
	pending   bool
	done      chan struct{} // closed after pending has ended
	encrypted bool          // for a user: whether the user has had keys
	epoch     uint64        // a send that names it is refused once the group has become encrypted
	failure   *Error
	asked     time.Time
	until     time.Time // zero for no end
}

// refusal returns why plaintext must not leave, or nil.
func (l *lookup) refusal() *Error {
	if l.encrypted {
		const text = "this chat is end-to-end encrypted, and this device cannot encrypt; turn on Encrypt, or set AllowPlaintext"
		return &Error{Code: ErrFailedPrecondition, Reason: ReasonEncrypted, Message: text}
	}
	return l.failure
}

// isSealed reports whether a payload is ciphertext, which an application may also make itself.
func isSealed(kind clientpb.Kind, payload []byte) bool {
	return kind == clientpb.Kind_ENCRYPTED || kind == clientpb.Kind_CONTROL && bytes.HasPrefix(payload, []byte("\xE2\xEE"))
}

// Seal implements core.Sealer.
func (g *plaintextGuard) Seal(s *clientpb.Send, _ time.Time) (*clientpb.Send, *clientpb.Error) {
	payload := s.GetPayload()
	if len(s.GetPayloads()) > 0 {
		payload = s.GetPayloads()[0].GetPayload()
	}
	if isSealed(s.GetKind(), payload) {
		return s, nil
	}
	l := g.check(conversation(s.GetTo()))
	switch e := l.refusal(); {
	case l.pending:
		return nil, nil
	case e != nil:
		return nil, &clientpb.Error{
			Id: s.GetId(), Code: string(e.Code), Reason: e.Reason, Message: e.Message,
			Retryable: new(e.Retryable), RetryAfterMs: uint32(e.RetryAfter.Milliseconds()),
		}
	case l.epoch != 0:
		s = proto.CloneOf(s)
		s.Epoch = l.epoch
	}
	return s, nil
}

// Mismatch implements core.Sealer.
func (g *plaintextGuard) Mismatch(s *clientpb.Send) { delete(g.lookups, conversation(s.GetTo())) }

// note forgets that this user has no keys, if a frame shows that this may have changed.
func (g *plaintextGuard) note(frames []*clientpb.ServerFrame) {
	for _, f := range frames {
		if w := f.GetWelcome(); w != nil {
			g.self = Conversation{User: w.GetUser()}
		}
		switch own, d := g.lookups[g.self], f.GetDeliver(); {
		case f.GetWelcome() != nil, f.GetDeviceEvent() != nil:
			delete(g.lookups, g.self)
		case own != nil && !own.until.IsZero() && isSealed(d.GetKind(), d.GetPayload()) && d.GetConversation().GetUser() != "":
			own.until = own.asked.Add(otherKeylessTime) // anyone can send ciphertext, so it must not cause a lookup each time
		}
	}
}

// check returns the lookup that decides about a conversation. Nobody encrypts for a user who has
// never had keys, so most clients never look up another user.
func (g *plaintextGuard) check(conv Conversation) *lookup {
	own := g.lookUp(g.self, false)
	if own.pending || own.failure != nil || !own.encrypted && conv.Group == "" {
		return own
	}
	return g.lookUp(conv, own.encrypted)
}

func (g *plaintextGuard) lookUp(conv Conversation, selfHadKeys bool) *lookup {
	if l := g.lookups[conv]; l != nil && (l.until.IsZero() || time.Now().Before(l.until)) {
		return l
	}
	if len(g.lookups) >= lookupsKept {
		clear(g.lookups)
	}

	l, c := &lookup{pending: true, asked: time.Now(), done: make(chan struct{})}, g.c
	g.lookups[conv] = l
	c.wg.Go(func() {
		defer close(l.done)
		encrypted, epoch, err := c.askEncrypted(conv, selfHadKeys)
		_, _ = c.request(c.ctx, request{in: core.Resume{}, before: func() { g.finish(l, conv, encrypted, epoch, err) }})
		if err != nil { // the waiting messages have seen the failure
			_, _ = c.request(c.ctx, request{inspect: func(*core.Machine) { l.until = time.Now() }})
		}
	})
	return l
}

func (g *plaintextGuard) finish(l *lookup, conv Conversation, encrypted bool, epoch uint64, err error) {
	l.pending, l.encrypted, l.epoch = false, encrypted, epoch
	switch {
	case conv.Group != "" && (errors.Is(err, ErrNotFound) || errors.Is(err, ErrPermissionDenied)):
		l.epoch = firstEpoch // the group answers the send itself, which may repeat one that it has accepted
	case err != nil:
		l.failure = lookupRefusal(err)
	case encrypted || conv.Group != "":
	case conv == g.self:
		l.until = time.Now().Add(ownKeylessTime)
	default:
		l.until = time.Now().Add(otherKeylessTime)
	}
}

// lookupRefusal gives a failed lookup the form that the refusal of a send would have.
func lookupRefusal(err error) *Error {
	e := Error{Code: ErrUnavailable, Retryable: true}
	var said *Error
	if errors.As(err, &said) && (said.Reason == ReasonQuarantined || slices.Contains([]Code{ErrRateLimited, ErrPermissionDenied, ErrInvalidArgument}, said.Code)) {
		e = *said
		e.Retryable = e.Retryable && !isLookupLimit(pathIdentities, said)
	}
	e.Message = "cannot find out whether the chat is encrypted: " + err.Error()
	return &e
}

func (c *Client) askEncrypted(conv Conversation, selfHadKeys bool) (encrypted bool, epoch uint64, err error) {
	users := []string{conv.User}
	var group struct {
		groupAnswer
		Epoch uint64 `json:"epoch,string"`
	}
	if conv.Group != "" {
		err := c.groupCall(c.ctx, "group", http.MethodGet, conv.Group, "", nil, &group)
		if err != nil || group.Encrypted || group.Type == typeChannel || !selfHadKeys {
			return group.Encrypted, group.Epoch, err
		}
		members, err := c.Members(c.ctx, conv.Group)
		if err != nil {
			return false, 0, err
		}
		users = nil
		for _, m := range members {
			users = append(users, m.User)
		}
	}
	encrypted, err = c.allHaveHadKeys(users)
	return encrypted, group.Epoch, err
}

func (c *Client) allHaveHadKeys(all []string) (bool, error) {
	for users := range slices.Chunk(all, usersPerLookup) {
		var out struct {
			OnceHadKeys []string `json:"onceHadKeys"`
		}
		if err := c.call(c.ctx, "identities", http.MethodPost, pathIdentities, map[string]any{"users": users}, &out); err != nil {
			return false, err
		}
		if slices.ContainsFunc(users, func(user string) bool { return !slices.Contains(out.OnceHadKeys, user) }) {
			return false, nil
		}
	}
	return true, nil
}

// checkPlaintext is the guard for what does not pass through the outbox.
func (c *Client) checkPlaintext(ctx context.Context, conv Conversation) error {
	if c.guard == nil {
		return nil
	}
	if status := c.Status(); status.State == StateStopped {
		return status.Err
	} else if status.State != StateOnline {
		return ErrOffline
	}
	for {
		var l *lookup
		var pending bool
		if _, err := c.request(ctx, request{inspect: func(*core.Machine) { l = c.guard.check(conv); pending = l.pending }}); err != nil {
			return err
		}
		if !pending {
			if refusal := l.refusal(); refusal != nil {
				return refusal
			}
			return nil
		}
		select {
		case <-l.done:
		case <-ctx.Done():
			return c.withCause(ctx.Err())
		}
		if l.failure != nil {
			return l.failure
		}
	}
}
