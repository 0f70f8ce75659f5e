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

// GroupTimer is a change of a group's disappearing timer.
type GroupTimer struct {
	// Seconds is 0 if the timer was turned off.
	Seconds uint32 `json:"seconds"`
	// Time is that of the message that set it. The timer applies to later ones.
	Time Time `json:"time,string"`
}

// GroupTimers returns the latest changes of a group's disappearing timer, oldest first. Ask once, when
// the user joins or the device first sees the group: the answer is the server's word, and later
// changes arrive as messages.
func (c *Client) GroupTimers(ctx context.Context, group string) ([]GroupTimer, error) {
	var answer struct {
		Timers []GroupTimer `json:"timers"`
	}
	err := c.groupCall(ctx, "group timers", http.MethodGet, group, "", nil, &answer)
	return answer.Timers, err
}

// AdoptTimer makes the vault obey a timer whose message this device never got.
func (c *Client) AdoptTimer(ctx context.Context, group string, t GroupTimer) error {
	if err := InGroup(group).check("group"); err != nil || c.cipher == nil {
		return wrap("adopt timer", err)
	}
	return wrap("adopt timer", c.withCipher(ctx, func(*e2ee.Machine) (bool, error) {
		c.cipher.vault.AdoptTimer(group, t.Seconds, uint64(t.Time))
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
