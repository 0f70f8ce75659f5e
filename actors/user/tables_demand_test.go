package user

import (
	"fmt"
	"testing"

	"github.com/rookery-im/rookery/actors/actor"
	"github.com/rookery-im/rookery/actors/group"
	"github.com/rookery-im/rookery/internal/feature"
	"github.com/rookery-im/rookery/persistence/mailbox"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// stored returns a user with its onDemand tables read from the committed rows.
func (w *world) stored(user string) *State {
	rows := w.rowsOf(user)
	s, err := w.kind.load(user, rows, nil)
	if err == nil {
		err = s.needTable(blockRow, rows)
	}
	if err != nil {
		w.fail("load %s: %v", user, err)
	}
	return s
}

// A user with thousands of blocks and groups must wake up as cheaply as any other.
func TestActivationReadsOnlyTheRowsOfItsPeers(t *testing.T) {
	w := populatedWorld(t)
	w.level = feature.Newest
	for i := range 5 {
		w.request(1, &nodepb.Ask{Body: &nodepb.Ask_SetBlock{SetBlock: &nodepb.SetBlock{User: fmt.Sprint("u", i), Blocked: true}}})
		w.request(1, &nodepb.Ask{Body: &nodepb.Ask_ReserveGroup{ReserveGroup: &nodepb.ReserveGroup{Group: fmt.Sprint("g_", i)}}})
	}
	rows, from := w.rowsOf("bob"), &nodepb.Origin{User: "u3"}
	for name, c := range map[string]struct {
		input          actor.Input
		blocks, groups int
	}{
		"a message":       {&nodepb.Send{Origin: from}, 1, 0},
		"a REST message":  {&nodepb.Ask{Body: &nodepb.Ask_Send{Send: &nodepb.Send{Origin: from}}}, 1, 0},
		"typing":          {&nodepb.Typing{Origin: from}, 1, 0},
		"a signal":        {&nodepb.Signal{Origin: from}, 1, 0},
		"a group message": {group.Push{Group: "g_2"}, 0, 1},
		"group typing":    {group.Typing{Group: "g_2", Typing: &storepb.GroupTyping{User: "u3"}}, 1, 1},
		"a new session":   {&nodepb.Attach{}, 0, 5},
		"a new block":     {&nodepb.Ask{Body: &nodepb.Ask_SetBlock{SetBlock: &nodepb.SetBlock{User: "eve"}}}, 6, 5},
	} {
		s, err := w.kind.load("bob", rows, nil)
		if err == nil {
			err = s.Prepare(c.input, rows)
		}
		if err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		if b, g := len(s.tables[blockRow]), len(s.tables[membershipRow]); b != c.blocks || g != c.groups {
			t.Errorf("%s read %d blocks and %d groups, want %d and %d", name, b, g, c.blocks, c.groups)
		}
	}
}

// The store lags behind an open batch, so reading it must not bring back a deleted row.
func TestDeletedRowIsNotReadAgain(t *testing.T) {
	w := populatedWorld(t)
	rows := w.rowsOf("bob")
	step := &stepper{State: w.stored("bob")}
	step.tables, step.partial = nil, partialTables{blockRow: {}}
	step.deleteRow(blockRow, "carol")
	for _, read := range []func(mailbox.Kind) error{
		func(kind mailbox.Kind) error { return step.needRow(kind, "carol", rows) },
		func(kind mailbox.Kind) error { return step.needTable(kind, rows) },
	} {
		if err := read(blockRow); err != nil || step.blocked("carol") {
			t.Fatalf("carol is blocked again, or the read failed: %v", err)
		}
	}
}
