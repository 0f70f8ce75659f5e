package talk

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"time"
)

// Lifetime is the disappearing timer under which a message was written. The zero value states none.
type Lifetime struct {
	Seconds uint32 `json:"seconds,omitempty"`
	// SetAt is the time of the message that set the timer. Without it, Seconds applies to this message alone.
	SetAt uint64 `json:"time,string,omitempty"`
}

// AdoptedTimer returns the line for a timer whose own message this device never got. It applies after the time at.
func AdoptedTimer(peer string, timer Lifetime, at uint64) Arrived {
	id := fmt.Sprintf("00000000-0000-8000-%04x-%012x", at>>48, at&(1<<48-1)) // as in the vault
	body := TimerBody(timer.Seconds)
	body.Lifetime = timer
	return Arrived{Conversation: peer, ID: id, From: peer, Time: at, Body: body}
}

// asLifetime returns what a message says of the timer that this line sets. An adopted timer has no order. Its own
// time would make it look newer than it is.
func (l *Line) asLifetime() Lifetime {
	if l.Order == 0 {
		return Lifetime{l.Body.Seconds, l.Body.Lifetime.SetAt}
	}
	return Lifetime{l.Body.Seconds, l.Time}
}

// NextLifetime returns the lifetime for the user's pending message with an id. c may be nil.
func (c *Conversation) NextLifetime(id string) Lifetime {
	if c == nil {
		return Lifetime{}
	}
	earlier := c.Pending
	if i, l := c.pending(id); l != nil {
		earlier = earlier[:i]
	}
	for _, l := range slices.Backward(earlier) {
		if l.Body.Kind == KindTimer && !l.failed { // it has no time yet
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

// adoptMissedTimer shows and obeys the timer that an arriving message names, if that is a later change than
// this device knows. The timer begins with the message, so it ends no older ones.
func (m *Model) adoptMissedTimer(c *Conversation, e Arrived) []Effect {
	stated, known := e.Body.Lifetime, c.lifetimeAt(e.Time)
	isMisdated := stated.SetAt >= e.Time && c.HasTimers() // it may be older than the known ones
	isNews := stated.SetAt > known.SetAt && stated.Seconds != known.Seconds && !isMisdated
	isTrusted := !e.Paged && e.Body.Warning() == ""
	if !isNews || !isTrusted || e.Body.Kind == KindTimer {
		return nil
	}
	return m.arrived(AdoptedTimer(c.Peer, stated, e.Time-1))
}

// ownLifetime returns the part of a lifetime that ends this message, whatever the chat's timer is. Only an encrypted
// message has one, and what its deletion leaves. The lifetime of plaintext is the server's copy of the chat's timer.
func (b Body) ownLifetime() Lifetime {
	if b.Protection != Encrypted && b.Kind != KindDeleted {
		return Lifetime{}
	}
	return Lifetime{Seconds: b.Lifetime.Seconds}
}

// keeps returns how long a message is kept, or 0 for good.
func (c *Conversation) keeps(l *Line) time.Duration {
	timer, own := c.TimerAt(l.Time), time.Duration(l.Body.ownLifetime().Seconds)*time.Second
	return min(cmp.Or(own, timer), cmp.Or(timer, own))
}
