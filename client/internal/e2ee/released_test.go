package e2ee

import (
	"encoding/json"
	"errors"
	"os"
	"slices"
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
