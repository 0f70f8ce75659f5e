package load

import (
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/rookery-im/rookery/transport/poll"
)

// Each ack is deferred for its full delay and no longer, and none is lost.
func TestDeferredAcks(t *testing.T) {
	const delay = 50 * time.Millisecond
	start := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC).UnixNano()
	e := &Engine{setup: Setup{AckDelay: delay}, owed: newOwed(delay), conns: make([]conn, 4)}
	at := func(d time.Duration) int64 { return start + int64(d) }
	said := func(now int64, want ...int32) {
		t.Helper()
		e.sendDueAcks(now)
		if !slices.Equal(e.dirty, want) {
			t.Errorf("after %v: %v ack, not %v", time.Duration(now-start), e.dirty, want)
		}
		for _, i := range e.dirty {
			e.conns[i].dirty, e.conns[i].ackAt = false, 0
		}
		e.dirty = nil
	}
	message := func(i int, now int64) { e.conns[i].touched = []int32{0}; e.deferAck(i, now) }
	receipt := func(i int, now int64) { e.conns[i].touched = nil; e.deferAck(i, now) }

	if _, some := e.owed.until(start); some {
		t.Error("something is owed at the start")
	}
	receipt(0, start)
	receipt(1, start)
	message(2, start)
	if left, _ := e.owed.until(start); left != delay {
		t.Errorf("%v to the first", left)
	}
	said(at(delay - 1))
	said(at(delay), 2)
	message(1, at(2*delay)) // the deferred ack of the receipt is due sooner now
	e.conns[1].touched = nil
	receipt(1, at(2*delay))
	said(at(3*delay), 1)
	said(at(ReceiptWaits*delay - 1))
	said(at(ReceiptWaits*delay), 0)

	receipt(3, at(time.Minute)) // the wheel was not checked meanwhile
	message(2, at(time.Minute))
	said(at(2*time.Minute), 2, 3)
	receipt(0, at(2*time.Minute))
	receipt(1, at(3*time.Minute)) // after a stall
	said(at(4*time.Minute), 0, 1)
	if e.owed.count != 0 {
		t.Errorf("%d are left", e.owed.count)
	}
}

// The deferred ack of a closed connection is sent in the next connection's hello, and not before
// it: a node closes a connection that starts with any other frame.
func TestNoAckBeforeHello(t *testing.T) {
	if !poll.Supported {
		t.Skip("no epoll here")
	}
	e, err := NewEngine()
	if err != nil {
		t.Fatal(err)
	}
	defer func() {
		if err := e.loop.Stop(); err != nil {
			t.Error(err)
		}
	}()
	const delay = 50 * time.Millisecond
	e.setup.AckDelay, e.owed, e.rng = delay, newOwed(delay), rand.New(rand.NewPCG(1, 1))
	for _, between := range []string{"rounds", "a round's beginning and its end"} {
		e.conns = []conn{{state: live, lastSeq: 7}}
		now := e.now()
		e.deferAck(0, now)
		if between == "rounds" {
			e.drop(0)
			e.conns[0].state = upgrading // dialled again
			e.sendDueAcks(now + int64(ReceiptWaits*delay))
		} else {
			e.sendDueAcks(now + int64(ReceiptWaits*delay))
			e.drop(0)
			e.conns[0].state = upgrading
		}
		e.flush()
		if c := &e.conns[0]; c.acked != 0 || e.counts.acks != 0 {
			t.Errorf("lost between %s: seq %d was acked before hello", between, c.acked)
		}
	}
}
