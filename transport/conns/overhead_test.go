package conns

import (
	"bytes"
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/rookery-im/rookery/transport/ws"
)

func (s *recorder) Overhead(id ID, frames int) {
	if s.onOverhead != nil {
		s.onOverhead(id, frames)
	}
}

func fragment(op Opcode, payload string) []byte {
	b := frame(op, payload)
	b[0] &^= 0x80
	return b
}

// Fragments and control frames are reported; the last frame of a message is not.
func TestOverheadIsReported(t *testing.T) {
	backends(t, func(t *testing.T, cfg Config) {
		total := 0
		n := start(t, cfg, &recorder{onOverhead: func(_ ID, frames int) { total += frames }})
		c, id := n.open()
		n.on(func() { n.conns.Authenticated(id) })
		c.raw(slices.Concat(
			frame(ws.Text, text(50_000)), // spans several reads
			fragment(ws.Text, "a"), frame(ws.Ping, ""), fragment(ws.Continuation, ""), frame(ws.Pong, ""), frame(ws.Continuation, "b"),
		))
		n.next("message")
		n.next("message")
		n.on(func() {
			if total != 4 {
				t.Errorf("%d frames were reported, want 4", total)
			}
		})
	})
}

// throttled opens a connection that the handler pauses in the middle of a message.
func throttled(t *testing.T, cfg Config) (*node, *client, ID) {
	s := &recorder{}
	n := start(t, cfg, s)
	n.on(func() { s.onOverhead = func(id ID, _ int) { n.conns.Pause(id) } })
	c, id := n.open()
	c.raw(fragment(ws.Text, "begun"))
	n.eventually("it is paused", func() bool { return n.conns.table.find(id).paused() })
	return n, c, id
}

// A throttled connection loses nothing, and its pause is not silence.
func TestThrottledConnectionContinues(t *testing.T) {
	backends(t, func(t *testing.T, cfg Config) {
		cfg.Heartbeat = time.Second
		n, c, id := throttled(t, cfg)
		c.raw(frame(ws.Continuation, " and ended"))
		n.pass(5 * time.Second)
		n.silent()
		n.on(func() { n.conns.Resume(id) })
		if got := n.next("message"); got.data != "begun and ended" {
			t.Errorf("%+v", got)
		}
	})
}

// Otherwise an endless flood of fragments would never time out.
func TestThrottlingGivesAMessageNoMoreTime(t *testing.T) {
	for _, resume := range []bool{false, true} {
		n, _, id := throttled(t, Config{Partial: 10 * time.Second})
		n.pass(9 * time.Second)
		if resume {
			n.on(func() { n.conns.Resume(id) })
			n.pass(0)
		}
		n.pass(2 * time.Second)
		if got := n.next("closed"); !errors.Is(got.err, ErrPartial) {
			t.Errorf("resumed %v: %+v", resume, got)
		}
	}
}

func TestEchoConnectionsShareABudget(t *testing.T) {
	n := start(t, Config{Echo: true}, &recorder{})
	pongs := bytes.Repeat(frame(ws.Pong, ""), int(echoLimit.Burst)*3/4)
	first, second := n.dial(EchoPath, nil), n.dial(EchoPath, nil)
	first.raw(append(pongs, frame(ws.Text, "within the burst")...))
	first.expect(ws.Text, "within the burst")
	written := make(chan error)
	go func() {
		_, err := second.conn.Write(append(pongs, frame(ws.Text, "beyond it")...))
		written <- err
	}()
	n.eventually("the budget is overdrawn", func() bool { return n.conns.echoBudget.Overdrawn(n.clock.now(), echoLimit) })
	_ = second.conn.SetReadDeadline(time.Now().Add(50 * time.Millisecond))
	if _, err := second.in.Peek(1); err == nil {
		t.Error("the second connection was read beyond the budget")
	}
	n.pass(time.Second)
	second.expect(ws.Text, "beyond it")
	if err := <-written; err != nil {
		t.Error(err)
	}
}
