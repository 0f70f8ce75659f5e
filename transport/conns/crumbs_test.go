package conns

import (
	"bytes"
	"errors"
	"testing"
	"time"

	"github.com/rookery-im/rookery/internal/limits"
	"github.com/rookery-im/rookery/transport/ws"
)

// crumble begins a message, "begun", with more fragments of nothing than pass, and waits until it stands in line.
func (n *node) crumble() *client {
	c, id := n.open()
	begun, nothing := frame(ws.Text, "begun"), frame(ws.Continuation, "")
	begun[0] &^= 0x80
	nothing[0] &^= 0x80
	c.raw(append(begun, bytes.Repeat(nothing, limits.Crumbs)...))
	n.eventually("it has stood in line", func() bool { return n.conns.find(id).flags&ownDelay != 0 })
	return c
}

// Those who send crumbs are read on one in a tick, in order, and lose nothing; others pass them,
// however many messages they bring at once.
func TestCrumbsWaitInLine(t *testing.T) {
	carriers(t, func(t *testing.T, cfg Config) {
		n := start(t, cfg, &scribe{})
		n.crumble() // has this tick's turn
		n.eventually("the line is empty", func() bool { return len(n.conns.crumblers.line) == 0 })
		first, second := n.crumble(), n.crumble()
		second.raw(frame(ws.Continuation, " second"))
		first.raw(frame(ws.Continuation, " first"))
		other, _ := n.open()
		for range 2 {
			other.raw(bytes.Repeat(frame(ws.Text, "x"), limits.Crumbs+1))
			for range limits.Crumbs + 1 {
				if got := n.next("message"); got.data != "x" {
					t.Fatalf("%+v", got)
				}
			}
		}
		for _, want := range []string{"begun first", "begun second"} {
			n.silent()
			n.pass(tickLength)
			if got := n.next("message"); got.data != want {
				t.Errorf("%+v, want %s", got, want)
			}
		}
	})
}

// Who is in the line whenever it is looked at, since it never stops, runs out of time like anybody.
func TestCrumbsWithoutEnd(t *testing.T) {
	n := start(t, Config{Partial: 10 * time.Second}, &scribe{})
	for range 8 { // more than get a turn
		n.crumble()
	}
	n.pass(11 * time.Second)
	for range 8 {
		if got := n.next("closed"); !errors.Is(got.err, ErrPartial) {
			t.Errorf("%+v", got)
		}
	}
}

// The wait in the line is no silence.
func TestCrumblersAreNotSilent(t *testing.T) {
	n := start(t, Config{Heartbeat: time.Second}, &scribe{})
	first := n.crumble()
	first.raw(frame(ws.Continuation, ""))
	n.next("message")
	first.raw(frame(ws.Close, ""))
	n.next("closed")
	c := n.crumble()
	n.pass(5 * time.Second)
	n.pass(time.Second) // for a sweep after its turn
	n.silent()
	c.raw(frame(ws.Continuation, ""))
	n.next("message")
}

// To stand in that line gives a message no more time.
func TestCrumbsGainNoTime(t *testing.T) {
	n := start(t, Config{Partial: 10 * time.Second}, &scribe{})
	n.crumble()
	n.eventually("the line is empty", func() bool { return len(n.conns.crumblers.line) == 0 })
	n.crumble()
	n.pass(9 * time.Second)
	n.pass(2 * time.Second)
	for range 2 {
		if got := n.next("closed"); !errors.Is(got.err, ErrPartial) {
			t.Errorf("%+v", got)
		}
	}
}
