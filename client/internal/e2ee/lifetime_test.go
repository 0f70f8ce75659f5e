package e2ee

import (
	"testing"
	"time"

	"github.com/google/uuid"
)

// The server must not be able to give an encrypted message a lifetime, or to use an honest lifetime to delete older messages.
func TestOnlyTheSenderStatesALifetime(t *testing.T) {
	w := newWorld(t)
	alice, bob := w.link("alice"), w.link("bob")
	stated := Lifetime{Seconds: 30, Time: 7}
	for _, c := range []struct {
		name       string
		kind       int32
		age        time.Duration
		sent, want Lifetime
	}{
		{"a message", kindText, 0, stated, stated},
		{"a message without one", kindText, 0, Lifetime{}, Lifetime{}},
		{"a change", KindControl, 0, stated, Lifetime{}},
		{"a backdated message", kindText, 2 * backdatedBy, stated, Lifetime{Seconds: 30}},
	} {
		w.deliver = func(_ *device, in Incoming) []Incoming {
			in.TimeMs, in.Lifetime = w.now.Add(-c.age).UnixMilli(), Lifetime{Seconds: 1, Time: 9}
			return []Incoming{in}
		}
		id := uuid.NewString()
		alice.outbox = append(alice.outbox, Outgoing{ID: id, To: Conversation{User: "bob"}, Kind: c.kind, Payload: []byte("{}"), Lifetime: c.sent})
		w.run()
		if got := bob.items[len(bob.items)-1].Entry; got == nil || got.ID != id || got.Lifetime != c.want {
			t.Errorf("%s: got %+v, want the lifetime %v", c.name, got, c.want)
		}
	}
}
