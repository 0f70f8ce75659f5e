package e2ee

import (
	"testing"
	"time"

	"github.com/google/uuid"
)

// What has passed the server as a key shows nothing, neither at once nor through a repair.
func TestAnEditDisguisedAsAKeyIsDropped(t *testing.T) {
	direct, group := Conversation{User: "bob"}, Conversation{Group: "g_1"}
	for name, c := range map[string]struct {
		to       Conversation
		disguise func(*Incoming)
	}{
		"key":          {direct, func(in *Incoming) { in.Mentions = []string{"*key"} }},
		"repaired key": {direct, func(in *Incoming) { in.Mentions, in.Payload = []string{"*key"}, envelope(typeWithheld) }},
		"announcement": {group, func(in *Incoming) { in.Payload[len(magic)] |= noRepair }},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t)
			alice, bob := w.link("alice"), w.link("bob")
			w.setMembers("g_1", "alice", "bob")
			disguised := uuid.NewString()
			w.deliver = func(_ *device, in Incoming) []Incoming {
				if in.ID == disguised {
					c.disguise(&in)
				}
				return []Incoming{in}
			}
			alice.outbox = append(alice.outbox,
				Outgoing{ID: disguised, To: c.to, Kind: KindControl, Payload: []byte("disguised")},
				Outgoing{ID: uuid.NewString(), To: c.to, Kind: KindControl, Payload: []byte("honest")})
			w.run()
			w.pass(time.Minute)
			bob.expect("encrypted honest")
		})
	}
}

// A repair has the mark itself, and still brings a message that the server has checked.
func TestAMarkedRepairBringsACheckedMessage(t *testing.T) {
	for _, kind := range []int32{1, KindControl} {
		w := newWorld(t)
		alice, bob := w.link("alice"), w.link("bob")
		alice.send("bob", "hello")
		bob.expect("encrypted hello")
		checked := uuid.NewString()
		w.deliver = func(_ *device, in Incoming) []Incoming {
			if in.ID == checked {
				in.Payload = envelope(typeWithheld)
			} else {
				in.Mentions = []string{"*key"}
			}
			return []Incoming{in}
		}
		alice.outbox = append(alice.outbox, Outgoing{ID: checked, To: Conversation{User: "bob"}, Kind: kind, Payload: []byte("honest")})
		w.run()
		bob.expect("encrypted honest")
	}
}

// Apps show the names in an announcement, which no hook has seen.
func TestAnAnnouncementNamesOnlyMembers(t *testing.T) {
	w := newWorld(t)
	alice, bob := w.link("alice"), w.link("bob")
	w.setMembers("g_1", "alice", "bob")
	alice.send("g_1", "hello")
	w.setMembers("g_1", "alice", "bob", "carol")
	alice.GroupChanged("g_1", MemberChange{Added: []string{"carol", "any", "text"}})
	w.run()
	bob.expectReaders("announced [carol] alice")
}
