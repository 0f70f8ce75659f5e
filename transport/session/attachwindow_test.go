package session

import (
	"net/netip"
	"testing"
	"time"

	"github.com/rookery-im/rookery/internal/domain/frames"
	"github.com/rookery-im/rookery/internal/domain/limits"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
)

// congested returns a scene whose hello waits behind a window of unanswered ones, from connection 100 on.
func congested(t *testing.T) *scene {
	t.Helper()
	s := newScene(t, func(c *Config) { c.Limits.Hellos.Burst = 2 * limits.AttachWindow })
	const hello = `{"ref":1,"hello":{"token":"good"}}`
	for i := range uint64(limits.AttachWindow) {
		s.g.Opened(100+i, netip.Addr{}, frames.JSON, "")
		s.g.Message(100+i, frames.JSON, []byte(hello))
		s.g.Closed(100 + i) // the leader still has its Attach
	}
	s.open()
	s.trace = nil
	s.write(hello)
	s.expect("admit …")
	if !s.g.Congested() {
		t.Fatal("new connections are still accepted")
	}
	return s
}

// A hello goes on once the leader has answered another, or is replaced.
func TestHelloWaitsForTheWindow(t *testing.T) {
	for _, free := range []func(*Gateway){
		func(g *Gateway) { g.Deliver(100, &nodepb.Attached{}) },
		func(g *Gateway) { g.LeaderChanged(anyUser) },
	} {
		s := congested(t)
		free(s.g)
		s.g.Flush()
		s.reply(&nodepb.Attached{Session: 5})
		s.expect("alice: attach 1 acked 0", "alice: pull after 0", `< {"ref":1,"welcome":…`)
		if s.g.Congested() {
			t.Error("no connection is accepted")
		}
	}
}

// A hello that gets no turn costs the leader nothing, and lost requests do not block the window for ever.
func TestHelloGivesUpOnTheWindow(t *testing.T) {
	s := congested(t)
	s.retryAfter(limits.HelloWait)
	s.g.Closed(7)
	s.expect("close 1013 the cluster is overloaded; back off")
	paused := s.g.Congested()
	s.now = s.now.Add(s.g.cfg.Answer)
	if s.g.Sweep(); !paused || s.g.Congested() {
		t.Errorf("congested: %v at first, %v later", paused, s.g.Congested())
	}
	s.open()
	s.write(`{"hello":{"token":"good"}}`)
	s.expect("admit …", "alice: attach 1 acked 0")
}

// New connections wait only while the window is full. A pause beyond that would add to their backlog.
func TestCongestionEndsWithTheFirstAnswer(t *testing.T) {
	s := congested(t)
	s.retryAfter(limits.HelloWait)
	s.g.Deliver(100, &nodepb.Attached{}) // to a client that has left
	if s.g.Congested() {
		t.Error("no connection is accepted, although a hello would be passed on")
	}
}

// A silent leader gets one window of reattachments at a time, and the loop may sleep meanwhile.
func TestReattachmentsWaitForTheWindow(t *testing.T) {
	g, told := hibernateMany(t, 4*limits.AttachWindow), 0
	now := g.now()
	g.now = func() time.Time { return now }
	g.users = tell(func(string, nodepb.Input) error { told++; return nil })
	g.LeaderChanged(anyUser)
	for windows := 1; windows <= 2; windows++ {
		for range 100 {
			g.Flush()
		}
		if told != windows*limits.QueuedAttaches || g.Due() {
			t.Fatalf("%d requests in %d windows; due: %v", told, windows, g.Due())
		}
		now = now.Add(retryUnanswered)
		g.Sweep()
	}
}
