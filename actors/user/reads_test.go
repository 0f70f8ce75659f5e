package user

import (
	"errors"
	"fmt"
	"testing"

	"github.com/rookery-im/rookery/actors/actor"
	"github.com/rookery-im/rookery/internal/domain/feature"
	"github.com/rookery-im/rookery/internal/domain/hook"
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

// A device that was offline sends its reads late, perhaps after another device has turned receipts on.
func TestLateReadStaysPrivate(t *testing.T) {
	const (
		off, on             = "receipts bob/2 nobody", "receipts bob/2 everyone"
		sendA, sendB, sendC = "send alice/1 bob A rest", "send alice/1 bob B rest", "send alice/1 bob C rest"
		connect, unload     = "attach bob/1", "hibernate bob"
		readA, readB, readC = "read bob/1 alice 1", "read bob/1 alice 2", "read bob/1 alice 3"
	)
	for name, c := range map[string]struct {
		story      []string
		read, told uint64
	}{
		"a message that came with receipts off":  {[]string{off, sendA, on, unload, connect, readA}, 1, 0},
		"a message that came before that":        {[]string{sendA, off, on, connect, readA}, 1, 0},
		"a newer message waits":                  {[]string{off, sendA, on, sendB, sendC, unload, connect, readA}, 1, 0},
		"the newer message is read":              {[]string{off, sendA, on, sendB, sendC, unload, connect, readA, readB}, 2, 2},
		"the first message of a chat":            {[]string{off, on, sendA, unload, connect, readA}, 1, 1},
		"receipts were off a second time":        {[]string{off, on, sendA, sendB, connect, readA, off, on, sendC, readB}, 2, 1},
		"the setting was saved without a change": {[]string{sendA, on, connect, readA}, 1, 1},
		"receipts are off again":                 {[]string{off, on, sendA, off, sendB, sendC, connect, readC}, 3, 0},
	} {
		t.Run(name, func(t *testing.T) {
			p := newPair(t)
			p.run(c.story...)
			if read, told := p.readAndTold(); read != c.read || told != c.told {
				t.Errorf("Bob has read up to %d and Alice was told %d, want %d and %d", read, told, c.read, c.told)
			}
		})
	}
}

// A node of the last release would drop the periods from the rows, so none begins before the upgrade is finalized.
func TestReceiptsPeriodNeedsItsLevel(t *testing.T) {
	p := newPair(t)
	p.level = feature.ReceiptsPeriods - 1
	p.run("receipts bob/2 nobody", "receipts bob/2 everyone", "send alice/1 bob A rest")
	if period := p.state("bob").account.GetProfile().GetReceiptsPeriod(); period != 0 {
		t.Errorf("period %d has begun", period)
	}

	p.level = feature.ReceiptsPeriods
	p.run("attach bob/1", "read bob/1 alice 1")
	if _, told := p.readAndTold(); told != 1 {
		t.Errorf("after the upgrade Alice was told %d, want 1", told)
	}
}

// readAndTold returns how far Bob has read Alice's messages, and how far Alice was told, by their stored rows.
func (p pair) readAndTold() (read, told uint64) {
	bobs, alices := newConv("alice"), newConv("bob")
	if err := errors.Join(bobs.readRows(p.rowsOf("bob"), ""), alices.readRows(p.rowsOf("alice"), "")); err != nil {
		p.t.Fatal(err)
	}
	return bobs.read, alices.theirs.read
}
