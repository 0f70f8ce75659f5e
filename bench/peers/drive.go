package main

import (
	"context"
	"fmt"
	"time"

	"github.com/rookery-im/rookery/bench/load/latency"
	"github.com/rookery-im/rookery/bench/load/pace"
)

// closing is the event that frees a slot in a sender's window.
type closing uint8

const (
	atReceipt closing = iota // accepted, delivered and receipted
	atSent                   // accepted, or refused
)

func (c closing) String() string { return [...]string{"receipt", "sent"}[c] }

// drive is how users send: a closed loop with a window, or an open loop at a rate. A user stops
// after limit messages, if limit is set.
type drive struct {
	window int
	closes closing
	rate   float64
	limit  int
	during time.Duration // if set, replaces --during
	began  int64
	halted func() error // if set, runs before the wait for open messages
}

// begin starts every sender.
func (f *fleet) begin(d drive, seed uint64) {
	d.began = f.now()
	f.drive, f.schedule = &d, nil
	clear(f.made)
	if d.rate > 0 {
		f.schedule = pace.New(d.rate, len(f.made), seed)
		return
	}
	for i := range f.made {
		f.pump(i)
	}
}

// halt ends sending.
func (f *fleet) halt() { f.drive, f.schedule = nil, nil }

// take sends the messages that are due on an open loop's schedule.
func (f *fleet) take() {
	if f.schedule == nil {
		return
	}
	for range takesMax {
		now := f.now()
		at, who, ok := f.schedule.Take(time.Duration(now - f.drive.began))
		if !ok {
			return
		}
		intended := f.drive.began + int64(at)
		if intended >= f.mark {
			f.latencies.late.Record(time.Duration(now - intended))
		}
		f.post(who, intended)
	}
}

// pump sends what a user's window allows.
func (f *fleet) pump(i int) {
	d := f.drive
	if d == nil || d.window == 0 || i >= len(f.made) || f.conns[i].step != live {
		return
	}
	for f.open(i) < d.window && (d.limit == 0 || f.made[i] < d.limit) {
		f.made[i]++
		f.post(i, f.now())
	}
}

// open returns the number of messages in a user's window.
func (f *fleet) open(i int) int {
	if f.drive.closes == atSent {
		return f.book.chats[i].inFlight
	}
	return f.book.chats[i].undone
}

func (f *fleet) post(i int, intended int64) {
	number := f.book.send(i, intended)
	if f.conns[i].step == live {
		f.protocol.send(f, i, number)
		return
	}
	// The connection is lost, so the message cannot be sent.
	f.book.refuse(i, number)
}

// measured records the latency of a message, unless it was scheduled before the mark.
func (f *fleet) measured(h *latency.Histogram, intended int64) {
	if intended >= f.mark {
		h.Record(time.Duration(f.now() - intended))
	}
}

// ready marks a connection's handshake as complete.
func (f *fleet) ready(i int) {
	c := &f.conns[i]
	if c.step == live {
		return
	}
	c.step, c.retry = live, 0
	f.handshakes--
	f.live++
	f.lastReady = f.now()
	f.latencies.hello.Record(time.Duration(f.lastReady - f.helloAt[i]))
	f.pump(i)
}

// accepted records that the server accepted a message from user i.
func (f *fleet) accepted(i int, number uint64) {
	if at, ok := f.book.accept(i, number); ok {
		f.lastAccepted = f.now()
		f.measured(f.latencies.sent, at)
		f.pump(i)
	}
}

// refused records that the server rejected a message from user i.
func (f *fleet) refused(i int, number uint64, why string) {
	f.book.refuse(i, number)
	f.problem("%s, message %d: refused: %.160s", user(i), number, why)
	f.pump(i)
}

// returned records that the server bounced a message that it may have accepted. The message stays
// in the account, and will be counted as missing.
func (f *fleet) returned(i int, number uint64, why string) {
	f.problem("%s, message %d: rejected by the server: %.300s", user(i), number, why)
}

func (f *fleet) stray(i int, what string) {
	f.book.tally.Phantoms++
	f.problem("%s: %s", user(i), what)
}

// intact returns a payload's sender and number, if it is one of this run's.
func (f *fleet) intact(payload []byte) (from int, number uint64, ok bool) {
	from, number, ok = parseKey(payload, f.tag)
	return from, number, ok && from < len(f.made) && len(payload) == len(f.filler) && string(payload[keySize:]) == string(f.filler[keySize:])
}

// delivered records a message that reached user i. It returns the sender, and whether a receipt is
// due.
func (f *fleet) delivered(i int, payload []byte) (from int, fresh bool) {
	from, number, ok := f.intact(payload)
	if !ok || f.recipient(from, number) != i {
		f.book.tally.Corrupt++
		f.problem("%s received a message that was not sent to it: %.60q", user(i), payload)
		return 0, false
	}
	at, fresh := f.book.deliver(from, number)
	if fresh {
		f.lastArrived = f.now()
		if !f.waits(from, number) {
			f.measured(f.latencies.deliver, at)
		}
	}
	return from, fresh
}

// receipt records a recipient's receipt that reached the sender.
func (f *fleet) receipt(key []byte) {
	from, number, ok := parseKey(key, f.tag)
	if !ok || from >= len(f.made) {
		f.book.tally.BadReceipts++
		f.problem("a receipt for an unknown message: %.60q", key)
		return
	}
	if at, ok := f.book.receipt(from, number); ok {
		if !f.waits(from, number) {
			f.measured(f.latencies.receipt, at)
		}
		if f.book.answers == byReceipt {
			f.lastAccepted = f.now()
		}
		f.pump(from)
	}
}

// connected waits until every wanted connection is live.
func (f *fleet) connected(ctx context.Context, timeout time.Duration) error {
	ok, err := f.until(ctx, timeout, func() bool { return f.live == f.wanted && f.handshakes == 0 })
	if err == nil && !ok {
		err = fmt.Errorf("only %d of %d connected within %v; %v", f.live, f.wanted, timeout, f.losses)
	}
	return err
}

// settle waits until no message is open, or the server has gone quiet.
func (f *fleet) settle(ctx context.Context, timeout time.Duration) error {
	const quiet = 30 * time.Second
	began := f.now()
	_, err := f.until(ctx, timeout, func() bool {
		return f.book.open == 0 || f.now()-max(f.event, began) > int64(quiet)
	})
	return err
}
