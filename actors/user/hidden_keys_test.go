package user

import (
	"fmt"
	"slices"
	"testing"

	"github.com/rookery-im/rookery/actors/user/keys"
	"github.com/rookery-im/rookery/internal/limits"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// An older device gets one hint for each member that was hidden from it, and stays misled until it
// has asked again, has forgotten, or has been refused too many others.
func TestHiddenKeysAreCorrected(t *testing.T) {
	w := newWorld(t.Fatalf)
	w.registerSpelling("bob")
	const older, current = 1, 2
	for device, version := range []uint32{0, 2} {
		w.request(0, &nodepb.Ask{Body: &nodepb.Ask_LinkDevice{LinkDevice: &nodepb.LinkDevice{}}})
		w.request(uint32(device)+1, uploadRequest(&storepb.IdentityRow{Suite: keys.SDKSuite, Identity: []byte("me"), RegistrationId: version}))
	}
	note := func(device uint32, m *nodepb.NoteKeyLookup) {
		w.request(device, &nodepb.Ask{Body: &nodepb.Ask_NoteKeyLookup{NoteKeyLookup: m}})
	}
	hide := func(device uint32, users ...string) { note(device, &nodepb.NoteKeyLookup{Hidden: users}) }
	expect := func(misled bool, hints uint64, members ...string) {
		t.Helper()
		before := w.state("bob").index.lastSeq
		m := &nodepb.CorrectKeyLookups{Group: "g_0123456789abcdefghijklmnop", Members: members}
		got := w.cold("bob", 0, &nodepb.Ask{Body: &nodepb.Ask_CorrectKeyLookups{CorrectKeyLookups: m}}).GetRelation().GetMisled()
		isOlder := func(d *nodepb.MisledDevice) bool { return d.GetDevice() == older }
		if added := w.state("bob").index.lastSeq - before; added != hints || len(got) > 1 || slices.ContainsFunc(got, isOlder) != misled {
			t.Fatalf("%v: misled %v and %d hints, want %t and %d", members, got, added, misled, hints)
		}
	}
	hide(current, "ann", "cat")
	hide(older, "ann", "ben", "dan")
	expect(false, 0, "cat")
	expect(true, 2, "ann", "ben", "cat")
	expect(true, 0, "ann", "ben")
	note(current, &nodepb.NoteKeyLookup{Shown: []string{"ben"}})
	note(older, &nodepb.NoteKeyLookup{Shown: []string{"ann"}})
	expect(false, 0, "ann")
	expect(true, 0, "ben")
	hide(older, "ben")
	expect(true, 1, "ben")

	var others []string
	for i := range limits.MisledAbout - 1 {
		others = append(others, fmt.Sprint("user", i))
	}
	hide(older, others...)
	expect(false, 0, "dan")
	expect(true, 0, "ben")
	w.now += millis(limits.MisledFor)
	expect(false, 0, "ben")
}
