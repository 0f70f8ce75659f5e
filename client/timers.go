package client

import (
	"context"
	"net/http"
	"sync/atomic"
	"time"

	"github.com/rookery-im/rookery/client/internal/core"
	"github.com/rookery-im/rookery/client/internal/e2ee"
	clientpb "github.com/rookery-im/rookery/proto/rookery/client/v1"
)

// serverClock continues the time of the last welcome by the monotonic clock, which the user cannot set.
type serverClock struct{ last atomic.Pointer[core.Clock] }

// now returns the zero time before the first welcome.
func (s *serverClock) now() time.Time {
	if c := s.last.Load(); c != nil {
		return c.Server.Add(time.Since(c.Local))
	}
	return time.Time{}
}

// ServerTime returns the time by the server's clock, or the zero time until the client has been
// online. Compare the server's times with it, because the device's clock may be wrong. After the
// machine has slept, it may be behind until the next connection.
func (c *Client) ServerTime() time.Time { return c.clock.now() }

// Timer is a change of a conversation's disappearing timer.
type Timer struct {
	// Seconds is 0 if the timer was turned off.
	Seconds uint32 `json:"seconds"`
	// Time is that of the message that set it. The timer applies to later ones.
	Time Time `json:"time,string"`
}

func lifetimeOf(l *clientpb.Lifetime) Timer { return Timer{l.GetSeconds(), Time(l.GetTime())} }

func (t Timer) lifetime() e2ee.Lifetime {
	return e2ee.Lifetime{Seconds: t.Seconds, Time: uint64(t.Time)}
}

// Timers is what the server knows of a conversation's disappearing timer.
type Timers struct {
	// Changes are the latest ones, oldest first.
	Changes []Timer `json:"timers"`
	// EncryptedAt, unless 0, is when a direct chat became encrypted. The server sees no later change.
	EncryptedAt Time `json:"encryptedAt,string"`
}

// At returns the seconds after which a message of this time disappears, if the server knows them.
func (t Timers) At(at Time) (seconds uint32, known bool) {
	for _, change := range t.Changes {
		if change.Time < at && (t.EncryptedAt == 0 || at <= t.EncryptedAt) {
			seconds, known = change.Seconds, true
		}
	}
	return seconds, known
}

// Timers asks for a conversation's timers. Adopt one only when the user joins or the device first
// sees the conversation: the answer is the server's word, and later changes arrive as messages.
func (c *Client) Timers(ctx context.Context, conv Conversation) (t Timers, err error) {
	if err := conv.check("conversation"); err != nil {
		return t, wrap("timers", err)
	}
	err = c.call(ctx, "timers", http.MethodGet, "/v1/conversations/"+segment(conv.String())+"/timers", nil, &t)
	return t, err
}

// AdoptTimer makes the vault obey a timer whose message this device never got.
func (c *Client) AdoptTimer(ctx context.Context, conv Conversation, t Timer) error {
	if err := conv.check("conversation"); err != nil || c.cipher == nil {
		return wrap("adopt timer", err)
	}
	return wrap("adopt timer", c.withCipher(ctx, func(*e2ee.Machine) (bool, error) {
		c.cipher.vault.AdoptTimer(e2ee.Conversation(conv), t.Seconds, uint64(t.Time))
		return false, nil
	}))
}

// timerOf returns the seconds of the timer that a message sets, or nil.
func timerOf(s *clientpb.Send) *uint32 {
	if s.GetKind() == clientpb.Kind_CONTROL {
		if content, err := ParseContent(KindControl, s.GetPayload()); err == nil && content.GetTimer() != nil {
			return new(content.GetTimer().GetSeconds())
		}
	}
	return nil
}
