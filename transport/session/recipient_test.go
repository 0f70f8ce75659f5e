package session

import (
	"testing"

	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
)

// The ids of connections recur, and an actor may have missed the end of an earlier one.
func TestSignalsForAnotherUserAreDropped(t *testing.T) {
	s := newScene(t, nil)
	s.attach()
	s.write(`{"watch":{"users":["bob"]}}`)
	s.expect("bob: watch")
	forUser := func(to string) {
		from := &nodepb.Origin{User: "bob", Device: 2}
		s.reply(&nodepb.Notice{From: from, To: to})
		s.reply(&nodepb.Ring{From: from, To: to})
		s.reply(&nodepb.Presence{User: "bob", To: to})
	}

	forUser("carol")
	s.expect()
	forUser("alice")
	s.expect(`< {"typing":…`, `< {"signal":…`, `< {"presence":…`)
}
