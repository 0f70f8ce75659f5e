package session

import (
	"fmt"
	"testing"

	"github.com/rookery-im/rookery/internal/limits"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// Where others wait already a receipt goes with the next frame of its session, or after a
// while; elsewhere at once.
func TestReceiptsWaitForCompany(t *testing.T) {
	s := newScene(t, nil)
	s.attach()
	receipt := func(previous, seq uint64) {
		s.g.Deliver(7, &nodepb.Push{Session: 5, Previous: previous, Entry: &storepb.Entry{Seq: seq, Body: &storepb.Entry_Receipt{
			Receipt: &storepb.Receipt{Peer: "bob", By: "bob", Delivered: seq},
		}}})
	}
	said := func(seq uint64) string {
		return fmt.Sprintf(`< {"receipt":{"seq":"%[1]d","conversation":{"user":"bob"},"by":"bob","deliveredUpTo":"%[1]d"}}`, seq)
	}
	receipt(0, 1)
	s.g.FlushHurried()
	s.expect()
	s.g.Deliver(7, push(t, 1, 2))
	s.g.FlushHurried()
	s.expect(said(1), `< {"deliver":…`)

	receipt(2, 3)
	s.now = s.now.Add(limits.ReceiptDelay / 2)
	s.g.FlushHurried()
	s.expect()
	s.now = s.now.Add(limits.ReceiptDelay / 2)
	s.g.FlushHurried()
	s.expect(said(3))

	receipt(3, 4)
	s.g.Flush()
	s.expect(said(4))
	if s.g.Patient() {
		t.Error("something is left")
	}
	receipt(4, 5)
	s.g.Closed(7)
	s.g.Flush()
	s.expect("alice: detach")
}

func TestReceiptsThatHaveWaitedGoFewAtATime(t *testing.T) {
	s := newScene(t, nil)
	s.g.look()
	for conn := range uint64(3 * receiptsAtOnce) {
		other := &session{conn: conn}
		s.g.beganLater(other)
		other.out = append(other.out, "receipt"...)
	}
	for round := range 3 {
		s.g.Flush()
		if n := s.count("< receipt"); n != receiptsAtOnce || s.g.Due() != (round < 2) {
			t.Errorf("round %d: %d were written, more is due: %v", round, n, s.g.Due())
		}
	}
}
