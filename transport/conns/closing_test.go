package conns

import (
	"errors"
	"net/netip"
	"sync"
	"testing"
	"time"

	"github.com/rookery-im/rookery/internal/domain/limits"
	"github.com/rookery-im/rookery/transport/poll"
	"github.com/rookery-im/rookery/transport/ws"
)

// A connection that ends in a partial or invalid message is reported, so that the node can
// charge for the wasted read.
func TestUnfinishedMessagesAreReported(t *testing.T) {
	backends(t, func(t *testing.T, cfg Config) {
		n := start(t, cfg, &recorder{})
		for name, last := range map[string]struct {
			bytes      []byte
			unfinished bool
		}{
			"nothing":          {nil, false},
			"a close":          {frame(ws.Close, "\x03\xe8"), false},
			"half a message":   {frame(ws.Text, text(1000))[:500], true},
			"no message":       {[]byte{0xff, 0xff}, true},
			"one that is long": {append([]byte{0x82, 0xff, 0, 0, 1, 0, 0, 0, 0, 0}, 1, 2, 3, 4), true},
		} {
			c, _ := n.open()
			c.raw(last.bytes)
			if err := c.conn.(interface{ CloseWrite() error }).CloseWrite(); err != nil {
				t.Fatal(err)
			}
			if ev := n.next("closed"); errors.Is(ev.err, ErrUnfinished) != last.unfinished {
				t.Errorf("%s: %v", name, ev.err)
			}
		}
	})
}

// Input after a close is read briefly, so that no reset overtakes the close frame. Less is
// read from an unauthenticated peer or one that broke the protocol.
func TestUntrustedPeersAreReadLessAfterClose(t *testing.T) {
	if !poll.Supported {
		t.Skip("no epoll")
	}
	for name, c := range map[string]struct {
		known, violation bool
		least, most      uint64
	}{
		"unauthenticated": {false, false, discardUntrusted, discardUntrusted + 64<<10},
		"a device":        {true, false, discardMax, discardMax + 64<<10},
		"a rude device":   {true, true, discardUntrusted, discardUntrusted + 64<<10},
	} {
		n := start(t, Config{}, &recorder{})
		n.conns.Gate.MayDiscard(limits.DiscardBurst) // other peers have used up the shared budget
		client, id := n.open()
		n.on(func() {
			if c.known {
				n.conns.Authenticated(id)
			}
		})
		if c.violation {
			client.raw([]byte{0xff, 0xff})
		} else {
			n.on(func() { n.conns.Close(id, ws.CloseGoingAway, "") })
		}
		n.next("closed")
		_ = client.conn.SetWriteDeadline(time.Now().Add(testTimeout))
		for piece := make([]byte, 64<<10); ; {
			if _, err := client.conn.Write(piece); err != nil {
				break
			}
		}
		n.eventually("it is forgotten", func() bool { return n.conns.Len() == 0 })
		var read uint64
		n.on(func() { read = n.conns.loop.Stats().Read })
		if read < c.least || read > c.most {
			t.Errorf("%s: %d bytes were read", name, read)
		}
	}
}

// A protocol violation adds more to the failure score than a connection that only ends.
func TestViolationsScoreHigher(t *testing.T) {
	for name, c := range map[string]struct {
		end  func(n *node, c *client, id ID)
		want int
	}{
		"gone":          {func(_ *node, c *client, _ ID) { _ = c.conn.Close() }, 1},
		"half a hello":  {func(_ *node, c *client, _ ID) { c.raw(frame(ws.Text, text(100))[:50]); _ = c.conn.Close() }, 1},
		"no token":      {func(n *node, _ *client, id ID) { n.on(func() { n.conns.Close(id, 4101, "") }) }, 1},
		"no frame":      {func(_ *node, c *client, _ ID) { c.raw([]byte{0xff, 0xff}) }, violationFailures},
		"no such hello": {func(n *node, _ *client, id ID) { n.on(func() { n.conns.Close(id, ws.CloseMalformed, "") }) }, violationFailures},
	} {
		// The address is throttled at a limit of the expected score, and not at one more.
		for limit, throttled := range map[int]bool{c.want: true, c.want + 1: false} {
			n := start(t, Config{FailedAttempts: limit}, &recorder{})
			client, id := n.open()
			c.end(n, client, id)
			n.next("closed")
			if got := n.conns.Gate.Throttled(netip.MustParseAddr("127.0.0.1")); got != throttled {
				t.Errorf("%s: throttled %v at a limit of %d", name, got, limit)
			}
		}
	}
}

// After a close, partial messages are freed and long ones are not assembled. The client still
// gets the close frame.
func TestNothingIsAssembledAfterClose(t *testing.T) {
	half := frame(ws.Text, text(limits.Message))[:limits.Message/2]
	for name, paused := range map[string]bool{"a message had begun": false, "one was not read yet": true} {
		t.Run(name, func(t *testing.T) {
			backends(t, func(t *testing.T, cfg Config) {
				n := start(t, cfg, &recorder{})
				c, id := n.open()
				n.on(func() {
					n.conns.Authenticated(id)
					if paused {
						n.conns.Pause(id)
					}
				})
				var writing sync.WaitGroup
				defer writing.Wait()
				writing.Go(func() { _, _ = c.conn.Write(half) })
				if !paused {
					n.eventually("it has begun", func() bool { return n.conns.inputs.bytes > 0 })
				}
				n.on(func() { n.conns.Close(id, 4102, "") })
				if op, b, err := c.read(); op != ws.Close {
					t.Fatalf("%v %.60q, %v", op, b, err)
				}
				n.eventually("its end is awaited no more", func() bool { return n.conns.table.find(id).state == draining })
				n.on(func() {
					if r := n.conns.table.find(id); r.input != 0 || n.conns.inputs.bytes != 0 {
						t.Errorf("%d bytes are kept", n.conns.inputs.bytes)
					}
				})
			})
		})
	}
}

// A client that writes a whole oversized message before it reads gets 1009, and no reset.
func TestOversizedMessageGetsItsCloseCode(t *testing.T) {
	backends(t, func(t *testing.T, cfg Config) {
		n := start(t, cfg, &recorder{})
		c, _ := n.open()
		c.raw(frame(ws.Text, text(8<<20)))
		c.expectClose(1009)
		n.next("closed")
	})
}
