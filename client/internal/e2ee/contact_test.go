package e2ee

import (
	"fmt"
	"slices"
	"strconv"
	"testing"
)

// withBacklog returns a device in whose mailbox alice's messages wait. Their texts count from 0.
func withBacklog(t testing.TB, messages int, known bool) *device {
	w := newWorld(t)
	alice, bob := w.link("alice"), w.link("bob")
	if known {
		bob.send("alice", "hello")
	}
	bob.offline = true
	for i := range messages {
		alice.send("bob", strconv.Itoa(i))
	}
	alice.offline, bob.offline, bob.items = true, false, nil
	return bob
}

// receiveAtOnce takes the whole mailbox before any call is answered.
func (d *device) receiveAtOnce() {
	for _, in := range d.mailbox {
		d.Receive(in)
	}
	d.mailbox = nil
}

// A new contact's session is not kept until the directory has answered, so each message would repeat the key agreement.
func TestOnlyFirstMessageOfNewContactIsDecryptedEarly(t *testing.T) {
	const messages = 5
	bob := withBacklog(t, messages, false)
	// Decrypting this copy would fail, and end its wait for the directory.
	damaged := bob.mailbox[1]
	damaged.Payload = damaged.Payload[:len(damaged.Payload)/2]
	bob.mailbox = slices.Insert(bob.mailbox, 1, damaged)

	bob.receiveAtOnce()
	if slices.ContainsFunc(bob.inbox.waiting, func(e *entry) bool { return !e.checking }) {
		t.Error("a later message was decrypted before the directory's answer")
	}

	bob.w.run()
	var want []string
	for i := range messages {
		want = append(want, fmt.Sprint(Encrypted, " ", i))
	}
	bob.expect(want...)
}

// Entries that wait for the directory are acked, so giving one up would lose it.
func TestLongBacklogOfNewContactOutlastsSlowDirectory(t *testing.T) {
	for name, c := range map[string]struct{ messages, size int }{
		"many":  {waitingCount + 5, 0},
		"large": {waitingBytes/60_000 + 5, 60_000},
	} {
		t.Run(name, func(t *testing.T) {
			bob := withBacklog(t, 2, false)
			// Behind the first message none is decrypted, so copies can stand for the others.
			later := bob.mailbox[1]
			later.Payload = append(slices.Clone(later.Payload), make([]byte, c.size)...)
			entries := append(bob.mailbox, slices.Repeat([]Incoming{later}, c.messages)...)
			bob.mailbox = nil

			taken := bob.ReceiveAll(entries)
			bob.inbox.release()
			if item := bob.Next(); item != nil || taken == len(entries) {
				t.Fatalf("took %d of %d entries, and gave one up: %t", taken, len(entries), item != nil)
			}
		})
	}
}
