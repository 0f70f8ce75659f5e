package e2ee

import (
	"encoding/json"
	"errors"
	"os"
	"slices"
	"strings"
	"testing"
)

// The fixture has Carol's records of three messages of g_1. Bob has edited 1 with the unnamed edit 4, and
// has deleted 2 before it arrived. She has deleted 3, and has yet to tell the former members.
func TestReleasedDeletionRecordsOpen(t *testing.T) {
	const id = "01935b3e-6f2c-7a4e-9d1b-00000000000"
	var records map[string]json.RawMessage
	data, err := os.ReadFile("testdata/deletions-4b0f6bc.json")
	if err := errors.Join(err, json.Unmarshal(data, &records)); err != nil {
		t.Fatal(err)
	}
	w := newWorld(t)
	bob, carol, dave := w.link("bob"), w.link("carol"), w.link("dave")
	w.setMembers("g_1", "bob", "carol", "dave")
	carol.postInGroup(1, "first", "")
	dave.leave()
	carol.postInGroup(1, "shows her who is left", "")
	dave.expect("encrypted first")
	for key, value := range records {
		carol.records[key] = value
	}
	carol.restart()
	if w.run(); len(dave.items) != 1 || dave.items[0].Entry.ReplyTo != id+"3" {
		t.Errorf("the former member got %s", toJSON(dave.items))
	}

	var paths []string
	w.refuse = func(c Call) bool {
		paths = append(paths, c.Path)
		return c.Method == "DELETE"
	}
	if carol.postInGroup(KindControl, deletion, id+"1"); !slices.Contains(paths, "/v1/conversations/g_1/messages/"+id+"4?editBy=bob") {
		t.Errorf("no call removes the edit: %q", paths)
	}

	bob.outbox = append(bob.outbox, Outgoing{ID: id + "2", To: Conversation{Group: "g_1"}, Kind: 1, Payload: []byte("deleted")})
	bob.postInGroup(1, "stays", "")
	carol.expect("encrypted stays")
}

// The fixture has Alice's deletion in g_1, which Bob has decrypted and keeps until he knows the roles. He has
// no key for it now. Its signer is unknown here, so it comes out as unverified.
func TestReleasedWaitingEntryOpens(t *testing.T) {
	var records map[string]json.RawMessage
	data, err := os.ReadFile("testdata/waiting-1db0be1.json")
	if err := errors.Join(err, json.Unmarshal(data, &records)); err != nil {
		t.Fatal(err)
	}
	w := newWorld(t)
	w.link("alice")
	bob := w.link("bob")
	for key, value := range records {
		bob.records[key] = value
	}
	bob.restart()
	w.run()
	bob.expect("unverified " + deletion)
}

// The fixture has Anna's roster of g_1, in which Eve is unannounced and has announced Mia.
func TestReleasedWaitingAnnouncementOpens(t *testing.T) {
	roster, err := os.ReadFile("testdata/roster.json")
	if err != nil {
		t.Fatal(err)
	}
	anna, ben, _, _ := newStrangers(t)
	anna.records["roster/g_1"] = roster
	anna.restart()
	ben.claimToHaveAdded("eve")
	anna.expectReaders("announced [eve] ben", "announced [mia] eve")
}

// The fixture has Anna's note of a deletion in g_1, and the id of its copy, which may wait in a mailbox for weeks.
func TestReleasedOwnDeletionOpens(t *testing.T) {
	var stored struct {
		Records        map[string]json.RawMessage
		Deletion, Copy string
	}
	data, err := os.ReadFile("testdata/own-deletion.json")
	if err := errors.Join(err, json.Unmarshal(data, &stored)); err != nil {
		t.Fatal(err)
	}
	anna := newWorld(t).link("anna")
	for key, value := range stored.Records {
		anna.records[key] = value
	}
	anna.restart()
	anna.resender.reported(Address{"ben", 1}, report{Changes: []string{stored.Copy}}, true)
	anna.w.run()
	anna.expectOnDeletion(stored.Deletion, "cannotRead [ben]")
	if id := newCopyID(stored.Deletion); !strings.HasPrefix(canonicalID(stored.Copy), canonicalID(id)[:stemSize]) {
		t.Errorf("a copy now has the id %s, want one that begins like %s", id, stored.Copy)
	}
}
