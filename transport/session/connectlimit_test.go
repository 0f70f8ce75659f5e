package session

import (
	"fmt"
	"net/netip"
	"testing"
	"time"

	"github.com/rookery-im/rookery/internal/domain/frames"
)

// The connect rate that a device is allowed, given as gaps between its connects.
func TestConnectRate(t *testing.T) {
	type step struct {
		after time.Duration // since the step before
		times int
		taken int
	}
	for name, steps := range map[string][]step{
		"a burst, then one for each second":                         {{0, 30, 20}, {999 * time.Millisecond, 5, 0}, {time.Millisecond, 5, 1}, {10 * time.Second, 15, 10}},
		"a device that comes back now and then is never refused":    {{0, 10, 10}, {time.Second, 10, 10}, {time.Hour, 20, 20}},
		"whole again after the burst's time, and no more than that": {{0, 20, 20}, {20 * time.Second, 40, 20}, {20 * time.Second, 40, 20}},
		"refusals cost nothing":                                     {{0, 1000, 20}, {time.Second, 1, 1}},
		"counted across the generations":                            {{0, 1, 1}, {19 * time.Second, 20, 20}, {2 * time.Second, 20, 2}, {20 * time.Second, 40, 20}},
	} {
		t.Run(name, func(t *testing.T) {
			a, now := newConnectLimiter(Rate{1, 20}), int64(1)
			for i, s := range steps {
				now += s.after.Microseconds()
				taken := 0
				for range s.times {
					if _, wait := a.take(deviceKey{"alice", 1}, now); wait == 0 {
						taken++
					}
				}
				if taken != s.taken {
					t.Errorf("step %d: %d of %d are accepted, want %d", i, taken, s.times, s.taken)
				}
			}
		})
	}
}

// A device comes back after a moment away, and not again and again.
func TestRepeatedConnectsAreRecognised(t *testing.T) {
	a, now := newConnectLimiter(DefaultConfig().Limits.Hellos), int64(1)
	for i, s := range []struct {
		after time.Duration
		want  Arrival
	}{{0, Back}, {4 * time.Second, Back}, {500 * time.Millisecond, Again}, {2 * time.Second, Again}, {4 * time.Second, Back}, {time.Hour, Back}} {
		now += s.after.Microseconds()
		if got, _ := a.take(deviceKey{"alice", 1}, now); got != s.want {
			t.Errorf("arrival %d: %d, want %d", i, got, s.want)
		}
	}
}

// When all devices reconnect at once, none is penalized, and no memory is kept afterwards.
func TestConnectStorm(t *testing.T) {
	a, now := newConnectLimiter(Rate{1, 20}), int64(1)
	for i := range 19_000 {
		if _, wait := a.take(deviceKey{fmt.Sprint("u", i), 1}, now); wait != 0 {
			t.Fatalf("device %d has to wait %v", i, wait)
		}
	}
	for range 2 {
		now += a.depth
		a.forget(now)
	}
	if n := len(a.young) + len(a.old); n != 0 {
		t.Errorf("%d devices are remembered after %v", n, time.Duration(2*a.depth)*time.Microsecond)
	}
}

// A hello that comes too soon reaches no actor and gets a clear error. Its connection is closed
// only once another hello could be accepted.
func TestHelloThatComesTooSoon(t *testing.T) {
	s := newScene(t, func(c *Config) { c.Limits.Hellos = Rate{0.5, 2} })
	for range 2 {
		s.attach()
		s.g.Closed(7)
	}
	s.trace = nil
	s.open()
	s.write(`{"ref":3,"hello":{"token":"good"}}`, `{"ping":{}}`)
	s.expect("pause", `< {"ref":3,"error":{"code":"rate_limited","message":"hello: this device connected too often, more than 0.5 times per second","retryable":true,"retryAfterMs":2001}}`)
	s.write(`{"ref":4,"hello":{"token":"good"}}`, `{"ping":{}}`)
	s.now = s.now.Add(1900 * time.Millisecond)
	s.g.Sweep()
	s.expect()
	s.now = s.now.Add(200 * time.Millisecond)
	s.g.Sweep()
	s.expect("close 1013 this device connected too often; back off")
	s.g.Closed(7)
	s.expect() // no actor received it
	s.open()
	s.write(`{"ref":5,"hello":{"token":"good"}}`)
	s.expect("admit 30s", "alice: attach 1 acked 0")
}

// A client that disconnects while it waits leaves nothing behind. Neither does a node that shuts
// down.
func TestRejectedSessionThatCloses(t *testing.T) {
	s := newScene(t, func(c *Config) { c.Limits.Hellos = Rate{1, 1} })
	s.attach()
	for conn := uint64(8); conn < 10; conn++ {
		s.g.Opened(conn, netip.Addr{}, frames.JSON, "")
		s.g.Message(conn, frames.JSON, []byte(`{"hello":{"token":"good"}}`))
	}
	s.g.Flush()
	s.g.Closed(8)
	s.trace = nil
	s.g.GoAway(9, time.Second, nil, false)
	s.expect(`< {"goAway":{"reason":"the node is restarting","reconnectAfterMs":1000}}`, "close 1012 the node is restarting")
	s.now = s.now.Add(time.Minute)
	s.g.Sweep()
	if len(s.g.handshake.rejected) != 0 {
		t.Errorf("%d closed sessions are still scheduled to be closed", len(s.g.handshake.rejected))
	}
}
