package e2ee

import (
	"cmp"
	"time"
)

// A timer applies from its time on, and the server chooses that time. By backdating a member's timer, it
// could make a whole history disappear.

const (
	// backdatedBy is how far a timer may lag behind the messages that arrived before it.
	backdatedBy = time.Hour
	// newestStep saves a write for most messages.
	newestStep = 5 * time.Minute
)

// noteTime takes the time of an arriving message, and reports whether it is backdated.
func (en *env) noteTime(in Incoming) (backdated bool) {
	key, newest := prefixNewest+cmp.Or(in.Conversation.Group, in.Conversation.User), int64(0)
	en.store.get(key, &newest)
	// A server whose clock was once ahead must not make all later timers look backdated.
	if at := min(in.TimeMs, en.now().UnixMilli()); at > newest+newestStep.Milliseconds() {
		en.store.put(key, at)
	}
	return in.TimeMs < newest-backdatedBy.Milliseconds()
}

// trustedLifetime returns the part of a message's lifetime that can be trusted. A control message has no lifetime, because it
// disappears with its target. A backdated message must not set the chat's timer, just as a backdated timer must not.
func trustedLifetime(h header, backdated bool) Lifetime {
	switch {
	case h.Kind == KindControl:
		return Lifetime{}
	case backdated:
		return Lifetime{Seconds: h.Lifetime.Seconds}
	}
	return h.Lifetime
}
