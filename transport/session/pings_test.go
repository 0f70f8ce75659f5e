package session

import (
	"testing"

	"github.com/rookery-im/rookery/internal/domain/frames"
	clientpb "github.com/rookery-im/rookery/proto/rookery/client/v1"
)

// A million browsers ping 33,000 times a second, so a heartbeat must leave nothing behind.
func TestHeartbeatLeavesTheSessionHibernated(t *testing.T) {
	s, pinger := newScene(t, nil), &link{}
	s.attach()
	s.g.pacer.pinger = pinger
	const beats = 300 // the period wraps around
	for range beats {
		s.hibernate()
		s.g.Message(7, frames.JSON, []byte(`{"ref":9,"ping":{}}`))
		s.g.Flush()
		s.expect(`< {"ref":9,"pong":{}}`)
		if len(s.g.table.awake)+len(s.g.rates.byDevice) != 0 {
			t.Fatalf("%d sessions are awake, with %d rate states", len(s.g.table.awake), len(s.g.rates.byDevice))
		}
	}
	if pinger.postponed != beats {
		t.Errorf("%d of the server's %d pings were postponed", pinger.postponed, beats)
	}
}

// While a session is awake, another may take its record. The connection's note must not lead a heartbeat to that record.
func TestHeartbeatIgnoresAnOutdatedNote(t *testing.T) {
	g, pinger := attachMany(t, 0), &link{}
	g.pacer.pinger = pinger
	set := g.table.hibernated
	set.add(&session{conn: 7, user: "alice"})
	if r := g.pings.recordOf(7); r == nil || pinger.note != set.find(7) {
		t.Fatalf("the record is %v, and the note %d", r, pinger.note)
	}

	alice := set.take(pinger.note)
	set.add(&session{conn: 8, user: "bob"})
	set.add(alice)
	if r := g.pings.recordOf(7); r == nil || set.user(r) != "alice" {
		t.Errorf("Alice's heartbeat has found %+v", r)
	}

	set.take(set.find(7))
	if r := g.pings.recordOf(7); r != nil {
		t.Errorf("a session that has ended has the record %+v", r)
	}
}

// Garbage from heartbeats would keep the collector running on an idle node.
func TestHeartbeatAllocatesNothing(t *testing.T) {
	for _, enc := range []frames.Encoding{frames.JSON, frames.Protobuf} {
		g := attachMany(t, 0)
		for conn := range uint64(11) {
			g.table.hibernated.add(&session{conn: conn + 1, user: "alice", enc: enc})
		}
		ping, _ := frames.AppendMessage(nil, enc, &clientpb.ClientFrame{Ref: 300, Body: &clientpb.ClientFrame_Ping{Ping: &clientpb.Ping{}}})
		conn := uint64(0)
		if n := testing.AllocsPerRun(10, func() { conn++; g.Message(conn, enc, ping) }); n != 0 {
			t.Errorf("%v: %v allocations", enc, n)
		}
	}
}

// The free answer must not be a way around the rate of frames.
func TestFloodOfPingsIsLimited(t *testing.T) {
	s := newScene(t, func(c *Config) { c.Limits.Frames = Rate{1, 5} })
	s.attach()
	s.hibernate()
	for range 20 {
		s.g.Message(7, frames.JSON, []byte(`{"ping":{}}`))
	}
	s.g.Flush()
	if n := s.count(`< {"pong"`); n != 1+5 {
		t.Errorf("%d pongs, want the heartbeat's and a burst of 5", n)
	}
}
