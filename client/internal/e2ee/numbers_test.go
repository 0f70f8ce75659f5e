package e2ee

import (
	"slices"
	"testing"
)

// A newer backup, restored after an older one, brings messages from before those that the device has
// read since. Each is shown once, whether it starts a session or has to be sent again.
func TestMessagesOfANewerBackupAreNoReplays(t *testing.T) {
	for name, c := range map[string]struct{ to, lost string }{
		"a new session":        {to: "bob"},
		"sent again":           {"bob", prefixSessions},
		"a new sender key":     {to: "g_1"},
		"sent again, in group": {"g_1", prefixSenderKeys},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t)
			alice, bob := w.link("alice"), w.link("bob")
			w.setMembers("g_1", "alice", "bob")
			alice.send(c.to, "before")
			if bob.offline = true; c.lost == "" {
				alice.restart()
			} else {
				bob.lose(c.lost)
			}
			alice.send(c.to, "one")
			alice.send(c.to, "two")
			newer := bob.mailbox
			restore := func(floor uint64, mailbox []Incoming) {
				for key := range w.orders {
					w.orders[key] = floor
				}
				bob.mailbox, bob.offline = slices.Clone(mailbox), false
				bob.restart()
				w.run()
				w.pass(senderKeyGrace)
			}
			restore(1<<42, nil)
			alice.restart()
			alice.send(c.to, "between")
			bob.expect("encrypted before", "encrypted between")

			restore(2<<42, newer)
			bob.expect("encrypted one", "encrypted two")

			bob.lose(prefixRead) // only the numbers can now tell a replay
			restore(3<<42, newer)
			bob.expect()
		})
	}
}
