package e2ee

import (
	"strings"
	"testing"

	"github.com/google/uuid"
)

// These tests are about the first promise for changes: edits, deletions, reactions and timers.

const anEdit = `{"edit":{"text":"at nine"}}`

func (d *device) change(to Conversation, payload string) string {
	id := uuid.NewString()
	d.outbox = append(d.outbox, Outgoing{ID: id, To: to, Kind: KindControl, ReplyTo: uuid.NewString(), Payload: []byte(payload)})
	d.w.run()
	return id
}

// reportsOn returns the types of the notices about one message, and forgets all items. Notices about
// any other message fail the test.
func (d *device) reportsOn(id string) (types string) {
	d.w.t.Helper()
	for _, item := range d.items {
		switch n := item.Notice; {
		case n == nil || n.ID == "":
		case n.ID != id:
			d.w.t.Errorf("%s was told %s of a message that its application has not sent", d.listed.Address, n.Type)
		default:
			types += string(n.Type) + " "
		}
	}
	d.items = nil
	return types
}

func TestAChangeThatItsSendingDeviceCannotRepeatIsReported(t *testing.T) {
	for _, to := range []Conversation{{User: "ben"}, {Group: "g_1"}} {
		w := newWorld(t)
		anna, lost := w.link("anna"), w.link("ben")
		tablet := w.approved(anna)
		w.setMembers("g_1", "anna", "ben")
		lost.send("anna", "hello")
		secrets := lost.Secrets(nil)
		w.vaults["ben"], lost.offline = true, true
		id := anna.change(to, anEdit)
		w.unlink(anna.env.self)

		ben := w.replace(lost, true)
		if err := ben.Restore(secrets); err != nil {
			t.Fatal(err)
		}
		w.pass(holdTime)
		if got := tablet.reportsOn(id); got != "cannotRead " {
			t.Errorf("to %s: the sender's other device was told %q", to, got)
		}
	}
}

func TestAChangeForAMemberWithoutKeysIsReported(t *testing.T) {
	w := newWorld(t)
	anna := w.link("anna")
	w.linkPlain("bot")
	w.flagged["g_1"] = true
	w.setMembers("g_1", "anna", "bot")
	if got := anna.reportsOn(anna.change(Conversation{Group: "g_1"}, anEdit)); got != "cannotRead " {
		t.Errorf("the sender was told %q", got)
	}
}

// The report of a device that waits for approval must not stand if its sibling has read the change.
func TestASiblingVouchesForAChange(t *testing.T) {
	w := newWorld(t)
	anna, ben := w.link("anna"), w.link("ben")
	w.setMembers("g_1", "anna", "ben")
	var entries []Incoming
	w.deliver = func(_ *device, in Incoming) []Incoming {
		entries = append(entries, in)
		return []Incoming{in}
	}
	id := anna.change(Conversation{Group: "g_1"}, anEdit)
	edit := entries[len(entries)-1]
	ben.expect("encrypted " + anEdit)

	late := w.link("ben")
	late.mailbox = append(late.mailbox, edit)
	w.run()
	w.pass(holdTime)
	if got := anna.reportsOn(id); got != "cannotRead canRead " {
		t.Errorf("the sender was told %q", got)
	}
}

// A report travels in the direct conversation, so it needs no membership.
func TestAChangeIsReportedByAMemberWhoHasLeftSince(t *testing.T) {
	for _, replaced := range []bool{false, true} {
		w := newWorld(t)
		anna, ben := w.link("anna"), w.link("ben")
		w.setMembers("g_1", "anna", "ben")
		anna.send("g_1", "at noon")
		ben.offline = true
		id := anna.change(Conversation{Group: "g_1"}, anEdit)
		w.setMembers("g_1", "anna")

		if replaced {
			w.replace(ben, true)
		} else {
			ben.lose(prefixSenderKeys)
			ben.offline = false
		}
		w.run()
		w.pass(holdTime)
		if got := anna.reportsOn(id); !strings.HasPrefix(got, "cannotRead ") {
			t.Errorf("replaced %v: the sender was told %q", replaced, got)
		}
	}
}

// A new device knows nobody. Its ack gives the sender a receipt, so its silence would hide only the loss.
func TestAChangeIsReportedByADeviceThatDoesNotKnowItsSender(t *testing.T) {
	for _, waitsForApproval := range []bool{false, true} {
		w := newWorld(t)
		anna, lost := w.link("anna"), w.link("ben")
		anna.send("ben", "at noon")
		secrets := lost.Secrets(nil)
		w.vaults["ben"], lost.offline = waitsForApproval, true
		id := anna.change(Conversation{User: "ben"}, anEdit)

		ben := w.replace(lost, true)
		w.pass(holdTime)
		if got := anna.reportsOn(id); got != "cannotRead " {
			t.Fatalf("waits for approval %v: the sender was told %q", waitsForApproval, got)
		}

		if !waitsForApproval {
			w.until(func() Sealed { return anna.SendAgain(id, "ben") })
		} else if err := ben.Restore(secrets); err != nil {
			t.Fatal(err)
		}
		w.run()
		if got := anna.reportsOn(id); got != "canRead " {
			t.Errorf("waits for approval %v: after the repair the sender was told %q", waitsForApproval, got)
		}
	}
}
