package talk

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"time"
)

// Lifetime is the disappearing timer that was in effect when a message was written. The zero value means no lifetime.
type Lifetime struct {
	Seconds uint32 `json:"seconds,omitempty"`
	// SetAt is the time of the message that set the timer. If SetAt is 0, Seconds applies only to the message that
	// carries this Lifetime.
	SetAt uint64 `json:"time,string,omitempty"`
}

// AdoptedTimer returns a line that stands in for a timer message that this device never received. The parameter at is
// the line's time, and the timer applies only to later messages.
func AdoptedTimer(peer string, timer Lifetime, at uint64) Arrived {
	id := fmt.Sprintf("00000000-0000-8000-%04x-%012x", at>>48, at&(1<<48-1)) // as in the vault
	body := TimerBody(timer.Seconds)
	body.Lifetime = timer
	return Arrived{Conversation: peer, ID: id, From: peer, Time: at, Body: body}
}

// asLifetime returns the timer that this line sets, in the form that a message carries. A line from AdoptedTimer has
// Order 0. For such a line, the result keeps the original SetAt, because the line's own time would make the timer look
// newer than it is.
func (l *Line) asLifetime() Lifetime {
	if l.Order == 0 {
		return Lifetime{l.Body.Seconds, l.Body.Lifetime.SetAt}
	}
	return Lifetime{l.Body.Seconds, l.Time}
}

// NextLifetime returns the lifetime for the user's pending message with the given id. c may be nil.
func (c *Conversation) NextLifetime(id string) Lifetime {
	if c == nil {
		return Lifetime{}
	}
	earlier := c.Pending
	if i, l := c.pending(id); l != nil {
		earlier = earlier[:i]
	}
	for _, l := range slices.Backward(earlier) {
		// The server has not yet assigned a time to a pending timer message, so SetAt stays 0.
		if l.Body.Kind == KindTimer && !l.failed {
			return Lifetime{Seconds: l.Body.Seconds}
		}
	}
	return c.lifetimeAt(math.MaxUint64)
}

func (c *Conversation) lifetimeAt(at uint64) Lifetime {
	if n := c.timersBefore(at); n > 0 {
		return c.timers[n-1].asLifetime()
	}
	return Lifetime{}
}

// adoptMissedTimer shows and applies the timer setting that an arriving message carries, if that setting is newer than
// the one this device knows. The timer applies from that message onward, so it deletes no earlier messages.
func (m *Model) adoptMissedTimer(c *Conversation, e Arrived) []Effect {
	stated, known := e.Body.Lifetime, c.lifetimeAt(e.Time)
	// A timer cannot have been set after the message that carries it. So a SetAt that is not earlier than the message is
	// unreliable, and the carried timer may be older than the timers that this device knows.
	isMisdated := stated.SetAt >= e.Time && c.HasTimers()
	isNews := stated.SetAt > known.SetAt && stated.Seconds != known.Seconds && !isMisdated
	isTrusted := !e.Paged && e.Body.Warning() == ""
	if !isNews || !isTrusted || e.Body.Kind == KindTimer {
		return nil
	}
	return m.arrived(AdoptedTimer(c.Peer, stated, e.Time-1))
}

// ownLifetime returns the lifetime after which this message is deleted, regardless of the chat's timer. Only encrypted
// messages and the placeholders of deleted messages have such a lifetime. In a plaintext message, the Lifetime field is
// just the server's copy of the chat's timer.
func (b Body) ownLifetime() Lifetime {
	if b.Protection != Encrypted && b.Kind != KindDeleted {
		return Lifetime{}
	}
	return Lifetime{Seconds: b.Lifetime.Seconds}
}

// keeps returns how long a message is kept, or 0 if it is kept permanently.
func (c *Conversation) keeps(l *Line) time.Duration {
	timer, own := c.TimerAt(l.Time), time.Duration(l.Body.ownLifetime().Seconds)*time.Second
	return min(cmp.Or(own, timer), cmp.Or(timer, own))
}
