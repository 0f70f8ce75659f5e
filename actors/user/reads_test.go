package user

import (
	"fmt"
	"testing"

	"github.com/rookery-im/rookery/actors/actor"
	"github.com/rookery-im/rookery/internal/hook"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
)

// A bot gets its receipts by webhook, so a read that is withheld must not raise one.
func TestWithheldReadRaisesNoWebhook(t *testing.T) {
	onlyReads, err := hook.NewFilter([]string{"message.read"}, nil)
	if err != nil {
		t.Fatal(err)
	}
	for who, want := range map[string]int{"everyone": 1, "nobody": 0} {
		p := newPair(t)
		p.run("send alice/1 bob A rest", "attach bob/1", "read bob/1 alice 1", "send alice/1 bob B rest", fmt.Sprint("receipts bob/1 ", who))

		read := &nodepb.Ask{Asker: "bob", Device: 1, Body: &nodepb.Ask_Read{Read: &nodepb.Read{Peer: "alice", Order: 2}}}
		bob, events := p.state("bob"), 0
		for _, e := range bob.Step(actor.Context{Now: p.now, Level: p.level, Webhooks: onlyReads, Rows: p.rowsOf("bob")}, read).Effects {
			if _, ok := e.(actor.Enqueue); ok {
				events++
			}
		}
		if upTo := bob.convs.get("alice").read; events != want || upTo != 2 {
			t.Errorf("with receipts for %s, Bob has read up to %d and raised %d events, want 2 and %d", who, upTo, events, want)
		}
	}
}
