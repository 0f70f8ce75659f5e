package e2ee

import (
	"maps"
	"testing"
)

// No input may crash a device, be shown as a message, or keep it from reading the next real one.
func FuzzDecrypt(f *testing.F) {
	w := newWorld(f)
	alice, bob := w.link("alice"), w.link("bob")
	w.setMembers("g_1", "alice", "bob")
	w.deliver = func(_ *device, in Incoming) []Incoming {
		f.Add(in.Payload, in.Conversation.Group != "")
		return []Incoming{in}
	}
	alice.send("bob", "first")
	bob.send("alice", "answer")
	alice.send("g_1", "first")
	f.Add(alice.EncryptSignal("bob", []byte("offer")).Payload, false)
	bob.offline = true
	alice.send("bob", "real")
	alice.send("g_1", "real")
	records, real := maps.Clone(bob.records), bob.mailbox

	f.Fuzz(func(t *testing.T, payload []byte, group bool) {
		w.t, bob.records = t, records
		bob.restart()
		in := real[0]
		if group {
			in = real[1]
		}
		in.ID, in.Payload = "forged", payload
		bob.Receive(in)
		bob.DecryptStatus("alice", KindEncrypted, payload)
		bob.DecryptSignal(alice.env.self, payload)
		for _, in := range real {
			bob.Receive(in)
		}
		w.now = w.now.Add(holdTime)
		bob.Flush()
		read := 0
		for item := bob.Next(); item != nil; item = bob.Next() {
			if item.Protection == Encrypted && string(item.Entry.Payload) == "real" {
				read++
			} else if item.Protection != Unreadable {
				t.Errorf("the input was shown: %+v", item)
			}
			bob.Take()
		}
		if read != len(real) {
			t.Errorf("%d of the %d real messages were read", read, len(real))
		}
	})
}
