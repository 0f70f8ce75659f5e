package e2ee

import (
	"fmt"
	"slices"
	"testing"

	"github.com/google/uuid"
)

// afterBenHasLeft returns Anna's two devices and Ben's, and the id of her message in g_1 that he still has.
func afterBenHasLeft(t *testing.T) (anna, tablet, ben *device, target string) {
	w := newWorld(t)
	anna, ben = w.link("anna"), w.link("ben")
	tablet = w.approved(anna)
	w.setMembers("g_1", "anna", "ben")
	target = anna.postInGroup(1, "secret", "")
	ben.expect("encrypted secret")
	ben.leave()
	return anna, tablet, ben, target
}

// expectOnDeletion compares all notices of readability, each of which must name the deletion and its group.
func (d *device) expectOnDeletion(id string, want ...string) {
	d.w.t.Helper()
	var got []string
	for _, item := range d.items {
		if n := item.Notice; n != nil && n.ID != "" {
			got = append(got, fmt.Sprint(n.Type, " ", n.Users))
			if n.ID != id || n.Conversation != (Conversation{Group: "g_1"}) {
				d.w.t.Errorf("%s was told of %s in %s", d.listed.Address, n.ID, n.Conversation)
			}
		}
	}
	if d.items = nil; !slices.Equal(got, want) {
		d.w.t.Errorf("%s was told %q, want %q", d.listed.Address, got, want)
	}
}

// The former member reports a copy, whose id no application has sent. The server's hook may have marked it as a key.
func TestAFormerMemberReportsADeletion(t *testing.T) {
	for _, mentions := range [][]string{nil, {keyMark}} {
		anna, tablet, lost, target := afterBenHasLeft(t)
		w := anna.w
		lost.offline = true
		id := anna.postInGroup(KindControl, deletion, target)
		lost.mailbox[len(lost.mailbox)-1].Mentions = mentions
		anna.restart()

		ben := w.replace(lost, true)
		w.pass(holdTime)
		anna.expectOnDeletion(id, "cannotRead [ben]")
		tablet.expectOnDeletion(id, "cannotRead [ben]")

		// The apps send a lost deletion as a new one.
		id = anna.postInGroup(KindControl, deletion, target)
		anna.expectOnDeletion(id)
		if !ben.env.store.get(prefixDeleted+deletedKey("g_1", target, "anna"), &noteRecord{}) {
			t.Error("the second deletion has not arrived")
		}
	}
}

// A warning must not outlast its cause.
func TestARepairEndsTheWarningOfAFormerMember(t *testing.T) {
	anna, tablet, ben, target := afterBenHasLeft(t)
	ben.lose(prefixSessions)
	id := anna.postInGroup(KindControl, deletion, target)
	ben.expect("encrypted " + deletion)
	anna.expectOnDeletion(id, "cannotRead [ben]", "canRead [ben]")
	tablet.expectOnDeletion(id, "cannotRead [ben]", "canRead [ben]")
}

// The report of a device that waits for approval must not stand if its sibling has read the deletion.
func TestASiblingOfAFormerMemberVouchesForADeletion(t *testing.T) {
	anna, _, ben, target := afterBenHasLeft(t)
	ben.offline = true
	anna.w.link("ben")
	id := anna.postInGroup(KindControl, deletion, target)
	anna.expectOnDeletion(id, "cannotRead [ben]")
	ben.offline = false
	anna.w.run()
	anna.expectOnDeletion(id, "canRead [ben]")
}

// A group's entries wait in its log, so a report can overtake the deletion on the way to the sender's other device.
func TestAReportOvertakesItsDeletion(t *testing.T) {
	for _, repaired := range []bool{false, true} {
		anna, tablet, ben, target := afterBenHasLeft(t)
		w := anna.w
		ben.lose(prefixSessions)
		tablet.offline, ben.offline = true, true
		id := anna.postInGroup(KindControl, deletion, target)
		anna.offline, ben.offline = !repaired, false
		w.run()

		slices.SortStableFunc(tablet.mailbox, func(a, b Incoming) int { return len(a.Conversation.Group) - len(b.Conversation.Group) })
		tablet.offline = false
		w.run()
		if repaired {
			tablet.expectOnDeletion(id)
		} else {
			tablet.expectOnDeletion(id, "cannotRead [ben]")
		}
	}
}

// A former member without keys gets no copy, and may have the message from before the group was encrypted.
func TestADeletionForAFormerMemberWithoutKeysIsReported(t *testing.T) {
	anna, tablet, _, target := afterBenHasLeft(t)
	anna.w.linkPlain("bot")
	anna.w.former = []string{"ben", "bot", "deleted-account"}
	id := anna.postInGroup(KindControl, deletion, target)
	anna.expectOnDeletion(id, "cannotRead [bot]")
	tablet.expectOnDeletion(id, "cannotRead [bot]")
}

// A deletion passes a block, and a confirmation would show the blocked user who is online.
func TestABlockedUsersDeletionIsNotConfirmed(t *testing.T) {
	anna, _, ben, target := afterBenHasLeft(t)
	w := anna.w
	w.blocks[[2]string{"ben", "anna"}] = true
	w.link("ben")
	ben.Refresh()
	w.run()
	ben.items = nil
	w.deliver = func(to *device, in Incoming) []Incoming {
		if in.From.User == "ben" && to.listed.User == "anna" {
			t.Errorf("%s has written", in.From)
		}
		return []Incoming{in}
	}
	anna.postInGroup(KindControl, deletion, target)
	w.pass(holdTime)
	ben.expect("encrypted " + deletion)
}

// Every deletion in a group leaves a note, whether anyone has left or not.
func TestTheNotesOfOwnDeletionsAreBounded(t *testing.T) {
	anna := newWorld(t).link("anna")
	for range notesKept + 1 {
		anna.resender.noteOwnDeletion("g_1", uuid.NewString())
	}
	if kept := len(anna.env.store.keys(prefixOwnDeleted)); kept == 0 || kept > notesKept {
		t.Errorf("%d notes are kept", kept)
	}
	anna.w.pass(noteRetention + 1)
	if kept := len(anna.env.store.keys(prefixOwnDeleted)); kept > 0 {
		t.Errorf("%d notes have outlived their time", kept)
	}
}
