package user

import (
	"testing"

	"github.com/rookery-im/rookery/actors/actor"
	"github.com/rookery-im/rookery/actors/user/table"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// Early receipts must equal what applying the ack relays later. Orders that the ack does not cover,
// and acks that may not wait, give none.
func TestEarlyReceipts(t *testing.T) {
	w := populatedWorld(t)
	w.attach("bob", 1, 0, 0)
	w.settle()
	bob, alice := w.current["bob/1"], w.attach("alice", 1, 0, 0)
	w.settle()
	for _, id := range []string{"a", "b", "c"} {
		w.send(alice, &nodepb.Send{To: "bob", Id: messageID(id)})
		w.settle()
	}
	s := w.state("bob")
	told := func(seq uint64) string {
		t.Helper()
		steps, ok := s.EarlyReceipts(&nodepb.Ack{Origin: bob.origin(), Seq: seq}, nil)
		if !ok {
			return "now"
		}
		if len(steps) == 0 {
			return "nothing"
		}
		return steps[0].GetTo() + " " + traceStep(steps[0])
	}
	last := s.index.lastSeq
	for seq, want := range map[uint64]string{
		0: "now", last - 2: "alice watermark bob delivered 4 read 0", last: "alice watermark bob delivered 6 read 0", last + 1: "now",
	} {
		if got := told(seq); got != want {
			t.Errorf("ack %d: sent early %q, want %q", seq, got, want)
		}
	}
	w.ask(&nodepb.Ask{User: "bob", Asker: "bob", Device: 1, Body: &nodepb.Ask_SetBlock{SetBlock: &nodepb.SetBlock{User: "alice", Blocked: true}}})
	w.settle()
	if got := told(last); got != "nothing" {
		t.Errorf("a blocked sender gets %q", got)
	}
	w.ask(&nodepb.Ask{User: "bob", Asker: "bob", Device: 1, Body: &nodepb.Ask_SetBlock{SetBlock: &nodepb.SetBlock{User: "alice"}}})
	w.settle()
	s.convs.byPeer.Get("alice").lose(4)
	if got := told(last); got != "now" {
		t.Errorf("with an order undelivered: sent early %q", got)
	}
	s.convs.byPeer.Get("alice").undelivered = nil
	s.settings.MailboxEntries = 2 * (s.index.entries - 1)
	if got := told(last); got != "now" {
		t.Errorf("with the mailbox half full: sent early %q", got)
	}
}

// A deferred ack covers one order. Higher orders belong to a batch that may still be lost, so their
// receipts are not sent early.
func TestEarlyReceiptsStopsAtWhatIsAcked(t *testing.T) {
	w := populatedWorld(t)
	w.attach("bob", 1, 0, 0)
	alice := w.attach("alice", 1, 0, 0)
	w.settle()
	bob, s := w.current["bob/1"], w.state("bob")
	w.send(alice, &nodepb.Send{To: "bob", Id: messageID("a")})
	w.settle()
	seq := s.index.lastSeq
	s.rows.Keep(table.Blocks, "alice", nil)
	w.send(alice, &nodepb.Send{To: "bob", Id: messageID("discarded, not durable")})
	s.rows.InMemory(table.Blocks).Delete("alice")
	if steps, ok := s.EarlyReceipts(&nodepb.Ack{Origin: bob.origin(), Seq: seq}, nil); !ok || len(steps) != 1 || steps[0].GetWatermark().GetDelivered() != 4 {
		t.Errorf("sent early %v, %t, want delivered 4", steps, ok)
	}
}

// A receipt may be relayed twice, and the older one, which lists fewer losses, may arrive last.
func TestReceiptsComeInAnyOrder(t *testing.T) {
	steps := []*storepb.Watermark{
		{Peer: "bob", Delivered: 1}, {Peer: "bob", Delivered: 3, Undelivered: spans(2, 2)},
		{Peer: "bob", Delivered: 5, Read: 3, Undelivered: spans(2, 2, 4, 5)}, {Peer: "bob", Delivered: 9, Read: 3, Undelivered: spans(2, 2, 4, 7)},
	}
	for _, order := range [][]int{{0, 1, 2, 3}, {3, 2, 1, 0}, {1, 3, 0, 2, 3}, {2, 0, 3, 1}} {
		w := populatedWorld(t)
		for _, i := range order {
			step := &storepb.Step{To: "alice", Body: &storepb.Step_Watermark{Watermark: steps[i]}}
			w.step("alice", actor.Relayed{Step: step})
			w.settle()
		}
		r := w.state("alice").convs.byPeer.Get("bob").receipt("bob")
		if r.delivered != 9 || r.read != 3 || showRanges(r.undelivered) != " undelivered 2,4-7" {
			t.Errorf("in the order %v they end in %v", order, r)
		}
	}
}
