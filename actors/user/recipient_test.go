package user

import (
	"testing"

	"github.com/rookery-im/rookery/actors/actor"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
)

// A gateway can drop what is for an earlier connection with the same id only if that names its user.
func TestSignalsNameTheirRecipient(t *testing.T) {
	d := newDriver(t)
	session, _, _ := d.attach(5)
	d.pull(5, session)

	alice := &nodepb.Origin{Conn: 9, User: "alice", Device: 1}
	for in, want := range map[actor.Input]string{
		&nodepb.Typing{Origin: alice, On: true}: "bob",
		&nodepb.Signal{Origin: alice}:           "bob",
		&nodepb.Watch{Origin: alice}:            "alice",
	} {
		var got string
		for _, e := range d.state.Step(actor.Context{Now: 1_750_000_000_000}, in).Effects {
			if e, ok := e.(actor.Ephemeral); ok {
				got = e.Msg.(interface{ GetTo() string }).GetTo()
			}
		}
		if got != want {
			t.Errorf("%T leads to a message for %q, want %q", in, got, want)
		}
	}
}
