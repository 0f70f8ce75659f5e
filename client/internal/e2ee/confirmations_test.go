package e2ee

import (
	"maps"
	"testing"
)

// These tests are about confirmations that come without a certificate.

// A store from before the approval has no certificate, so only the directory can say that the device is approved.
// The sender's other device has sent nothing to that user, and so has no current list of the user's devices.
func TestTheConfirmationOfADeviceThatLostItsCertificateEndsTheWarning(t *testing.T) {
	for _, c := range []struct {
		name, to      string
		pinned, stale bool
	}{
		{name: "the tablet has only the account key", to: "ben", pinned: true},
		{name: "the tablet's list is from before the approval", to: "ben", stale: true},
		{name: "the tablet has never heard of the user", to: "g_1"},
	} {
		t.Run(c.name, func(t *testing.T) {
			w := newWorld(t)
			anna, phone, laptop := w.link("anna"), w.link("ben"), w.link("ben")
			old := maps.Clone(laptop.records)
			if c.pinned {
				anna.verify("ben")
			}
			tablet := w.approved(anna)
			if c.stale {
				tablet.Contact("ben")
			}
			w.run()
			if _, err := phone.Approve(laptop.Status().Code); err != nil {
				t.Fatal(err)
			}
			w.run()
			phone.offline = true // or it would give the laptop the account key again
			w.setMembers("g_1", "anna", "ben")
			anna.send(c.to, "one")
			if c.to == "ben" {
				laptop.send("anna", "a reply, after which the old prekey opens nothing")
			}

			laptop.records = old
			laptop.restart()
			w.run()
			anna.items, tablet.items = nil, nil
			anna.send(c.to, "two")
			w.pass(holdTime)
			anna.expect("cannotRead [ben]", "canRead [ben]")
			tablet.expect("encrypted two", "cannotRead [ben]", "canRead [ben]")
		})
	}
}

// A password is enough to link a device, so the lookup for its confirmation must not make that count.
func TestTheConfirmationOfAnUnapprovedDeviceLeavesTheWarning(t *testing.T) {
	w := newWorld(t)
	anna, phone := w.link("anna"), w.link("ben")
	phone.offline = true
	id := anna.sendWithID("ben", "one")
	laptop := w.replace(phone, false)
	anna.expect("cannotRead [ben]")

	laptop.repairer.confirm(origin{From: anna.env.self}, canonicalID(id), true)
	w.run()
	anna.expect("unapprovedDevice ben/2")
	if anna.Checking() {
		t.Error("the confirmation still waits for the directory")
	}
}
