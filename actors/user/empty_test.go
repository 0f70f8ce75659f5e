package user

import (
	"testing"

	"github.com/rookery-im/rookery/actors/actor"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
)

// Hollow is who never was; whoever was deleted has numbers to go on with.
func TestEmpty(t *testing.T) {
	w := newWorld(t.Fatalf)
	s, err := load("bob", userRows(nil), nil)
	if err != nil || !s.Empty() {
		t.Fatalf("of no rows: %v", err)
	}
	w.ask(&nodepb.Ask{User: "bob", Body: &nodepb.Ask_Register{Register: &nodepb.Register{Name: "bob", Password: "pw"}}})
	w.settle()
	if w.state("bob").Empty() {
		t.Error("bob is nobody")
	}
	w.ask(&nodepb.Ask{User: "bob", Body: &nodepb.Ask_LinkDevice{LinkDevice: &nodepb.LinkDevice{Name: "phone", Password: "pw"}}})
	w.ask(&nodepb.Ask{User: "bob", Asker: "bob", Device: 1, Body: &nodepb.Ask_DeleteAccount{DeleteAccount: &nodepb.DeleteAccount{}}})
	w.settle()
	if w.state("bob").Empty() {
		t.Error("bob, deleted, is nobody")
	}
	w.done()
}

// looks counts what is asked of the store.
type looks struct {
	actor.Rows
	n int
}

func (l *looks) Scan(kind byte, prefix, from []byte, fn func(suffix, value []byte) error) error {
	l.n++
	return l.Rows.Scan(kind, prefix, from, fn)
}

func (l *looks) Any() (bool, error) {
	l.n++
	return l.Rows.Any()
}

// A message to nobody takes two looks at the store, whoever sends it; of somebody all is read.
func TestUnknownUserIsCheap(t *testing.T) {
	w := newWorld(t.Fatalf)
	w.ask(&nodepb.Ask{User: "bob", Body: &nodepb.Ask_Register{Register: &nodepb.Register{Name: "bob", Password: "pw"}}})
	w.settle()
	for user, want := range map[string]int{"nobody": 2, "bob": 13} {
		rows := &looks{Rows: w.rowsOf(user)}
		s, err := load(user, rows, nil)
		if err != nil {
			t.Fatal(err)
		}
		if err := s.loadPeer("alice", rows); err != nil {
			t.Fatal(err)
		}
		if rows.n != want {
			t.Errorf("%s: %d looks, want %d", user, rows.n, want)
		}
	}
	w.done()
}
