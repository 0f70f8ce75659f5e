package e2ee

import "testing"

// The reader's list says that the tablet awaits approval, so the tablet gets only a placeholder of the report.
// The reader is not approved itself, so it gets only a placeholder of the tablet's request for the report.
func TestAnUnapprovedReaderReportsAgainToADeviceThatWasJustApproved(t *testing.T) {
	w := newWorld(t)
	anna, phone := w.link("anna"), w.link("ben")
	anna.send("ben", "one")
	phone.offline = true
	w.link("ben")
	tablet := w.link("anna")
	tablet.offline = true
	if _, err := anna.Approve(tablet.Status().Code); err != nil {
		t.Fatal(err)
	}
	anna.send("ben", "two")
	w.pass(holdTime)

	tablet.items, tablet.offline = nil, false
	w.pass(holdTime)
	tablet.expect("encrypted two", "unapprovedDevice ben/2", "approved anna/1", "cannotRead [ben]")
}

// Each of the two devices gets a placeholder of the other's report, which must not make either report again.
func TestTwoUnapprovedDevicesDoNotAnswerEachOther(t *testing.T) {
	w := newWorld(t)
	anna, ben := w.link("anna"), w.link("ben")
	anna.send("ben", "one")
	w.link("anna")
	w.link("ben")
	anna.send("ben", "two")
	ben.send("anna", "three")
	w.pass(holdTime)

	anna.offline, ben.offline = true, true
	w.pass(holdTime)
	if n := len(anna.mailbox) + len(ben.mailbox); n > 0 {
		t.Errorf("the unapproved devices have sent %d more messages", n)
	}
}
