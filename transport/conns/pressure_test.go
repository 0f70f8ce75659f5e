package conns

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/rookery-im/rookery/transport/ws"
)

// A paused connection is not read, loses nothing, keeps its order, and never times out as idle.
func TestPause(t *testing.T) {
	backends(t, func(t *testing.T, cfg Config) {
		s := &recorder{}
		cfg.Heartbeat = time.Second
		n := start(t, cfg, s)
		c, id := n.open()
		n.on(func() {
			s.onMessage = func(id ID, data []byte) {
				if strings.HasPrefix(string(data), "pause") {
					n.conns.Pause(id)
				}
			}
		})
		// The second pause comes from bytes that were held back by the first.
		c.raw(append(append(frame(ws.Text, "pause 1"), frame(ws.Text, "pause 2")...), frame(ws.Text, "rest")[:5]...))
		n.next("message")
		c.raw(frame(ws.Text, "rest")[5:])
		c.send("more")
		for range 10 {
			n.pass(time.Second)
		}
		n.silent()
		n.on(func() { n.conns.Resume(id) })
		if got := n.next("message"); got.data != "pause 2" {
			t.Errorf("%+v", got)
		}
		n.pass(time.Minute)
		n.silent()
		n.on(func() { n.conns.Resume(id); n.conns.Resume(id) })
		for _, want := range []string{"rest", "more"} {
			if got := n.next("message"); got.data != want {
				t.Errorf("%+v, want %s", got, want)
			}
		}
		// The idle timeout restarts when reading resumes.
		n.passUntilPing(id, time.Second)
		n.pass(900 * time.Millisecond)
		n.silent()
		n.pass(200 * time.Millisecond)
		if got := n.next("closed"); got.code != ws.CloseSilent || !errors.Is(got.err, ErrSilent) {
			t.Errorf("%+v", got)
		}
	})
}

// A paused connection delivers no message, even if its bytes were read earlier.
func TestPauseOfAnother(t *testing.T) {
	backends(t, func(t *testing.T, cfg Config) {
		s := &recorder{}
		n := start(t, cfg, s)
		a, idA := n.open()
		b, idB := n.open()
		said := make(chan struct{})
		n.on(func() {
			s.onMessage = func(id ID, _ []byte) { n.conns.Pause(idA + idB - id) }
			n.conns.Post(func() { <-said })
		})
		a.send("one")
		b.send("one")
		close(said)
		first := n.next("message")
		n.silent()
		other := idA + idB - first.id
		n.on(func() { s.onMessage = nil; n.conns.Resume(other) })
		if got := n.next("message"); got.id != other || got.data != "one" {
			t.Errorf("%+v", got)
		}
	})
}

// The idle timeout restarts on resume even if nothing had arrived.
func TestPauseIsNotSilence(t *testing.T) {
	backends(t, func(t *testing.T, cfg Config) {
		cfg.Heartbeat = time.Second
		n := start(t, cfg, &recorder{})
		_, id := n.open()
		n.on(func() { n.conns.Pause(id) })
		for range 5 {
			n.pass(time.Second)
		}
		n.on(func() { n.conns.Resume(id) })
		n.pass(0) // it is read again from the next round on
		n.passUntilPing(id, time.Second)
		n.pass(900 * time.Millisecond)
		n.silent()
		n.pass(200 * time.Millisecond)
		n.next("closed")
	})
}

// A fragmented message's buffer is released even if reading pauses at that message.
func TestPauseHoldsNoMoreThanWhatFollows(t *testing.T) {
	s := &recorder{}
	n := start(t, Config{}, s)
	c, id := n.open()
	n.on(func() { s.onMessage = func(id ID, _ []byte) { n.conns.Pause(id) } })
	first := frame(ws.Text, "in two ")
	first[0] &^= 0x80
	c.raw(append(first, frame(ws.Continuation, "fragments")...))
	if got := n.next("message"); got.data != "in two fragments" {
		t.Errorf("%+v", got)
	}
	n.on(func() {
		if r := n.conns.table.find(id); r.input != 0 || r.partial != never {
			t.Errorf("input %d is held, partial since %d", r.input, r.partial)
		}
	})
}

func TestPauseWithinOpened(t *testing.T) {
	backends(t, func(t *testing.T, cfg Config) {
		s := &recorder{}
		n := start(t, cfg, s)
		n.on(func() { s.onOpened = func(id ID) { n.conns.Pause(id) } })
		c := n.dial(Path, frame(ws.Text, "with the handshake"))
		id := n.next("opened").id
		c.send("after")
		n.silent()
		n.on(func() { n.conns.Resume(id) })
		for _, want := range []string{"with the handshake", "after"} {
			if got := n.next("message"); got.data != want {
				t.Errorf("%+v, want %s", got, want)
			}
		}
	})
}

// The peer of a paused connection vanishes. The loop must not spin, and the node learns of it no
// later than when it resumes.
func TestPausedPeerGoesAway(t *testing.T) {
	backends(t, func(t *testing.T, cfg Config) {
		n := start(t, cfg, &recorder{})
		c, id := n.open()
		n.on(func() { n.conns.Pause(id) })
		_ = c.conn.Close()
		n.on(func() { n.conns.Resume(id) })
		if got := n.next("closed"); got.id != id || got.code != 1006 {
			t.Errorf("%+v", got)
		}
	})
}

// What the kernel does not take at once is written later, whole and in order.
func TestShortWrites(t *testing.T) {
	backends(t, func(t *testing.T, cfg Config) {
		cfg.PendingMax = unbounded
		n := start(t, cfg, &recorder{})
		c, id := n.open()
		const count, size = 300, 100_000
		n.on(func() {
			for i := range count {
				n.conns.Send(id, fmt.Appendf(nil, "%06d%s", i, text(size)))
			}
			n.conns.Flush()
			if n.conns.Pending(id) == 0 {
				t.Error("the kernel took everything: nothing is tested")
			}
		})
		for i := range count {
			c.expect(ws.Text, fmt.Sprintf("%06d%s", i, text(size)))
		}
		n.next("drained")
		n.on(func() {
			if got := n.conns.Pending(id); got != 0 {
				t.Errorf("%d bytes are left", got)
			}
		})
	})
}

// unbounded lets a test queue more than the kernel's buffers at both ends can hold (about 10 MiB),
// so that output does wait.
const unbounded = 1 << 30

// fill sends that much.
func (n *node) fill(id ID) {
	n.t.Helper()
	n.on(func() {
		for range 32 {
			n.conns.Send(id, []byte(text(1<<20)))
		}
		n.conns.Flush()
	})
	n.silent()
}

// Above the high-water mark a connection is not read, and reports when it has drained. That time
// does not count as idle.
func TestPressure(t *testing.T) {
	backends(t, func(t *testing.T, cfg Config) {
		cfg.Heartbeat = time.Second
		cfg.PendingMax = unbounded
		n := start(t, cfg, &recorder{})
		c, id := n.open()
		n.fill(id)
		c.send("unread")
		for range 9 {
			n.pass(time.Second)
		}
		n.silent()
		frames := 0
		for {
			op, _, err := c.read()
			if err != nil {
				t.Fatal(err)
			}
			if frames++; op == ws.Ping {
				break
			}
		}
		n.next("drained")
		if got := n.next("message"); got.data != "unread" {
			t.Errorf("%+v", got)
		}
		if frames < 3 {
			t.Error("nothing was waiting")
		}
	})
}

// cut advances the time until a slow consumer is closed. The kernel fills its buffers at its own
// pace.
func (n *node) cut() event {
	n.t.Helper()
	for deadline := time.Now().Add(testTimeout); time.Now().Before(deadline); {
		n.pass(11 * time.Second)
		select {
		case ev := <-n.recorder.events:
			if ev.what != "closed" {
				n.t.Fatalf("unexpected %+v", ev)
			}
			return ev
		default:
		}
	}
	n.t.Fatal("no connection was closed")
	return event{}
}

// A connection that stays above the high-water mark is closed, and the close code skips the
// queue.
func TestSlowConsumerIsCut(t *testing.T) {
	backends(t, func(t *testing.T, cfg Config) {
		cfg.Heartbeat = time.Hour
		cfg.PendingMax = unbounded
		n := start(t, cfg, &recorder{})
		c, id := n.open()
		n.fill(id)
		n.pass(9 * time.Second)
		n.silent()
		if got := n.cut(); got.id != id || got.code != ws.CloseSlow || !errors.Is(got.err, ErrSlow) {
			t.Errorf("%+v", got)
		}
		whole := 0
		for {
			op, b, err := c.read()
			if err != nil {
				t.Fatal(err)
			}
			if op == ws.Close {
				if string(b[:2]) != "\x0f\xa1" {
					t.Errorf("close %q", b)
				}
				break
			}
			whole++
		}
		if !cfg.Portable && whole > 25 {
			t.Errorf("the code came after %d MiB of 32", whole)
		}
	})
}

// A slow but steady reader is not closed.
func TestSlowButSteady(t *testing.T) {
	backends(t, func(t *testing.T, cfg Config) {
		cfg.Heartbeat = time.Hour
		cfg.PendingMax = unbounded
		n := start(t, cfg, &recorder{})
		c, id := n.open()
		n.fill(id)
		left := func() (k int) { n.on(func() { k = n.conns.backend(id).Undelivered(id) }); return k }
		for range 5 {
			n.pass(9 * time.Second)
			before := left()
			if _, _, err := c.read(); err != nil { // a MiB
				t.Fatal(err)
			}
			n.eventually("the kernel says so", func() bool { return before-n.conns.backend(id).Undelivered(id) >= minProgress })
		}
		n.silent()
		if got := n.cut(); got.code != ws.CloseSlow {
			t.Errorf("%+v", got)
		}
		n.on(func() {
			if len(n.conns.slow) != 0 {
				t.Errorf("%d are remembered", len(n.conns.slow))
			}
		})
	})
}

// Between the marks a connection is still read, and reports when it has drained.
func TestDrainedBelowTheHighMark(t *testing.T) {
	backends(t, func(t *testing.T, cfg Config) {
		n := start(t, cfg, &recorder{})
		c, id := n.open()
		n.on(func() { n.conns.Send(id, []byte(text(100_000))) })
		c.expect(ws.Text, text(100_000))
		n.next("drained")
		n.silent()
	})
}

func TestPendingIsBounded(t *testing.T) {
	backends(t, func(t *testing.T, cfg Config) {
		cfg.PendingMax = 1 << 20
		n := start(t, cfg, &recorder{})
		c, id := n.open()
		most := 0
		n.on(func() {
			for range 500 {
				n.conns.Send(id, []byte(text(50_000)))
				n.conns.Flush()
				most = max(most, n.conns.Pending(id))
			}
		})
		if most > 1<<20+100 || most < 1<<19 {
			t.Errorf("%d bytes were waiting", most)
		}
		if got := n.next("closed"); got.code != ws.CloseSlow {
			t.Errorf("%+v", got)
		}
		c.expectClose(ws.CloseSlow)
		// One message that is larger by itself is sent all the same.
		c, id = n.open()
		n.on(func() { n.conns.Send(id, []byte(text(3<<20))) })
		c.expect(ws.Text, text(3<<20))
	})
}

// A peer that pings and does not read is answered until much is waiting, and
// then no more.
func TestPingFlood(t *testing.T) {
	n := start(t, Config{PendingMax: unbounded}, &recorder{})
	c, id := n.open()
	n.fill(id)
	n.on(func() { n.conns.loop.Resume(id) }) // as if its pings had been read just before
	before := 0
	n.on(func() { before = n.conns.Pending(id) })
	c.raw(frame(ws.Ping, "late"))
	n.eventually("the ping is read", func() bool { return n.conns.Pending(id) <= before })
}

// An idle loop releases the buffers from its busy period.
func TestIdleLoopKeepsNoBuffers(t *testing.T) {
	n := start(t, Config{}, &recorder{})
	n.open() // or nothing is swept
	pool, before := n.conns.buffers, 0
	n.on(func() {
		before = pool.Kept()
		for range 100 {
			pool.Put(make([]byte, 0, 4096))
		}
	})
	for range 20 {
		n.pass(trimEvery)
	}
	n.on(func() {
		if kept := pool.Kept(); kept > before {
			t.Errorf("%d bytes are kept, %d before", kept, before)
		}
	})
}

func TestHeartbeat(t *testing.T) {
	backends(t, func(t *testing.T, cfg Config) {
		n := start(t, cfg, &recorder{})
		c, id := n.open()
		n.on(func() { n.conns.SetHeartbeat(id, 10*time.Second) })
		n.pass(9 * time.Second)
		n.pass(time.Second)
		c.expect(ws.Ping, "")
		c.raw(frame(ws.Pong, "")) // counts as activity
		n.eventually("the pong is read", func() bool { return n.conns.table.find(id).seen == n.conns.now })
		n.passUntilPing(id, 10*time.Second)
		c.expect(ws.Ping, "")
		n.pass(9 * time.Second)
		n.silent()
		c.raw(frame(ws.Text, "not complete")[:9]) // does not count
		n.pass(2 * time.Second)
		if got := n.next("closed"); got.code != ws.CloseSilent {
			t.Errorf("%+v", got)
		}
		c.expectClose(ws.CloseSilent)
	})
}

// However slowly its bytes trickle, a message may take only so long, and pins
// no more than what has come of it.
func TestSlowLoris(t *testing.T) {
	backends(t, func(t *testing.T, cfg Config) {
		cfg.Heartbeat = time.Hour
		n := start(t, cfg, &recorder{})
		c, id := n.open()
		whole := frame(ws.Binary, text(60_000))
		for i := range 60 {
			c.raw(whole[i : i+1])
			n.eventually("its first byte is read", func() bool { return n.conns.table.find(id).partial != never })
			n.pass(990 * time.Millisecond)
		}
		n.on(func() {
			if got := cap(n.conns.inputs.of(n.conns.table.find(id)).assembly); got > 1024 {
				t.Errorf("%d bytes are pinned", got)
			}
		})
		n.silent()
		n.pass(time.Second)
		if got := n.next("closed"); got.code != ws.CloseSilent || !errors.Is(got.err, ErrPartial) {
			t.Errorf("%+v", got)
		}
		c.expectClose(ws.CloseSilent)
	})
}

// The timeout applies to each message, so a peer whose reads always end in the middle of one can
// continue indefinitely.
func TestPartialStartsAnewWithEachMessage(t *testing.T) {
	backends(t, func(t *testing.T, cfg Config) {
		cfg.Heartbeat = time.Hour
		n := start(t, cfg, &recorder{})
		c, _ := n.open()
		whole := frame(ws.Binary, text(100))
		c.raw(whole[:50])
		for range 5 {
			n.pass(40 * time.Second)
			c.raw(append(append([]byte{}, whole[50:]...), whole[:50]...))
			n.next("message")
		}
		n.silent()
	})
}

func TestDeadline(t *testing.T) {
	backends(t, func(t *testing.T, cfg Config) {
		n := start(t, cfg, &recorder{})
		c, id := n.open()
		other, spared := n.open()
		n.on(func() {
			n.conns.Authenticated(id)
			n.conns.SetDeadline(id, n.clock.now().Add(5*time.Second), 4101)
			n.conns.SetDeadline(spared, n.clock.now().Add(5*time.Second), 4101)
			n.conns.SetDeadline(spared, n.clock.now().Add(1000*24*time.Hour), 4101)
			n.conns.SetDeadline(spared, time.Time{}, 0)
		})
		n.pass(4900 * time.Millisecond)
		n.silent()
		n.pass(200 * time.Millisecond)
		if got := n.next("closed"); got.id != id || got.code != 4101 || !errors.Is(got.err, ErrDeadline) || !strings.Contains(Cause(got.err), "expires soon") {
			t.Errorf("%+v", got)
		}
		c.expectClose(4101)
		n.pass(time.Second)
		other.send("still here")
		n.next("message")

		// If the deadline passes before the client sends hello, the close reason must name the missing hello, not an
		// expired token.
		n.on(func() { n.conns.SetDeadline(spared, n.clock.now().Add(time.Second), 4101) })
		n.pass(2 * time.Second)
		n.pass(2 * helloCheck) // see extendHello
		if got := n.next("closed"); got.id != spared || !strings.Contains(Cause(got.err), "no hello in time") {
			t.Errorf("%+v", got)
		}
	})
}

func TestMessageLimit(t *testing.T) {
	backends(t, func(t *testing.T, cfg Config) {
		cfg.Message = 1000
		n := start(t, cfg, &recorder{})
		c, _ := n.open()
		c.send(text(1000))
		n.next("message")
		c.send(text(1001))
		c.expectClose(1009)
		n.next("closed")
	})
}

// Connections that resume together are spread over rounds, since each may take long.
func TestResumedInTurn(t *testing.T) {
	s := &recorder{}
	n := start(t, Config{}, s)
	const some = 5
	var ids []ID
	n.on(func() { s.onMessage = func(id ID, _ []byte) { n.conns.Pause(id) } })
	for range some {
		c, id := n.open()
		c.raw(append(frame(ws.Text, "first"), frame(ws.Text, "second")...))
		n.next("message")
		ids = append(ids, id)
	}
	rounds, heard := 0, 0
	n.on(func() {
		s.onMessage = func(ID, []byte) { heard++; n.clock.advance(resumeTime) }
		for _, id := range ids {
			n.conns.Resume(id)
		}
		n.round = func() {
			if heard > 0 && heard <= some {
				rounds++
			}
		}
	})
	for range some {
		n.next("message")
	}
	n.on(func() {
		n.round = nil
		if rounds < some-1 {
			t.Errorf("%d of them took %d rounds", some, rounds)
		}
	})
}
