package session

import (
	"math/rand/v2"
	"strconv"
	"testing"

	"github.com/rookery-im/rookery/internal/domain/frames"
	"github.com/rookery-im/rookery/internal/domain/limits"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
)

// wakeMany returns a Gateway with that many sessions that are awake, as subscribers of channels are.
func wakeMany(t *testing.T, many int) *Gateway {
	g := hibernateMany(t, many)
	g.conns, g.users = silent{}, silent{}
	for conn := range uint64(many) {
		g.table.find(conn + 1)
	}
	g.Flush()
	return g
}

// No round looks at all sessions, and none is missed while others end and hibernate.
func TestLeaderChangesArePaced(t *testing.T) {
	const many = 20 * limits.Resubscriptions
	for name, announce := range map[string]func(*Gateway, func(string) bool){"changed": (*Gateway).LeaderChanged, "unreachable": (*Gateway).Unreachable} {
		g, rng := wakeMany(t, many), rand.New(rand.NewPCG(1, 1))
		asked, inRound := map[string]int{}, 0
		affected := func(user string) bool { asked[user]++; inRound++; return false }
		announce(g, affected)
		announce(g, affected)
		g.table.sweeps += idleSweeps
		for g.Sweep(); g.Due(); inRound = 0 {
			g.Closed(1 + rng.Uint64N(many))
			if g.Flush(); inRound > many/4 {
				t.Fatalf("%s: %d sessions in one round", name, inRound)
			}
		}

		if len(asked) != many {
			t.Errorf("%s: %d of %d sessions learned of it", name, len(asked), many)
		}
		for user, n := range asked {
			if n != 2 {
				t.Fatalf("%s: %s learned of %d changes, want 2", name, user, n)
			}
		}
	}
}

// The device may have been unlinked, so a send must not get ahead of the pass.
func TestSessionLearnsOfALeaderChangeBeforeItsNextFrame(t *testing.T) {
	s := newScene(t, nil)
	s.attach()
	s.g.table.find(7)
	s.g.Unreachable(is("alice"))
	s.g.Message(7, frames.JSON, []byte(sendLine(1)))
	s.expect("close 1013 this node is cut off…")
}

// An open chat keeps showing its peer's presence, although the session hibernates after each event.
func TestHibernatedSessionKeepsWatching(t *testing.T) {
	s := newScene(t, nil)
	s.attach()
	s.write(`{"watch":{"users":["bob"]}}`)
	s.expect("bob: watch")
	for _, step := range []struct {
		do   func()
		want []string
	}{
		{func() { s.g.Deliver(7, &nodepb.Presence{User: "bob", Online: true}) }, []string{`< {"presence":{"user":"bob","online":true}}`}},
		{func() { s.g.LeaderChanged(is("carol")) }, nil},
		{func() { s.g.Unreachable(is("bob")) }, nil},
		{func() { s.g.LeaderChanged(is("bob")) }, []string{"bob: watch"}},
		{func() { s.g.Closed(7) }, []string{"bob: unwatch", "alice: detach"}},
	} {
		if !s.hibernate() {
			t.Fatal("awake")
		}
		step.do()
		s.g.Flush()
		s.expect(step.want...)
	}
}

// Idle sessions may need minutes to attach again. An open chat's presence must not wait for them.
func TestWatchesOvertakeIdleSessions(t *testing.T) {
	const many = 8 * limits.Resubscriptions
	for _, awake := range []bool{false, true} {
		g, watches := hibernateMany(t, many), 0
		watcher := &session{conn: many + 1, user: "alice", device: 1, active: &activity{watched: map[string]watch{"bob": {}}}}
		g.table.hibernated.add(watcher)
		if awake {
			for conn := range uint64(many + 1) {
				g.table.find(conn + 1)
			}
		}
		g.users = tell(func(_ string, m nodepb.Input) error { // the leader answers no Attach
			if _, ok := m.(*nodepb.Watch); ok {
				watches++
			}
			return nil
		})

		g.LeaderChanged(anyUser)
		for range 100 {
			g.Flush()
		}
		if watches != 1 {
			t.Errorf("awake %v: the watch was sent %d times", awake, watches)
		}
	}
}

// A new leader answers each watch again. Watchers must not take that for a user's return.
func TestWatcherHearsOnceThatAUserIsOnline(t *testing.T) {
	const online, offline = `< {"presence":{"user":"bob","online":true}}`, `< {"presence":{"user":"bob"}}`
	s := newScene(t, nil)
	s.attach()
	report := func(isOnline bool, want ...string) {
		t.Helper()
		if !s.hibernate() {
			t.Fatal("awake")
		}
		s.g.Deliver(7, &nodepb.Presence{User: "bob", Online: isOnline})
		s.g.Flush()
		s.expect(want...)
	}

	for range 2 { // each watch frame gets an answer
		s.write(`{"watch":{"users":["bob"]}}`)
		s.expect("bob: watch")
		report(true, online)
		report(true)
		report(false, offline)
		report(true, online)
	}
}

// A drain transfers its shards one by one. The work must not grow with the number of shards times
// the number of sessions.
func TestLeaderChangesShareAPass(t *testing.T) {
	const many, shards, changes = 3 * limits.HibernatedScan, 1024, 40
	g, looks, attached := hibernateMany(t, many), 0, map[string]int{}
	shardOf := func(user string) uint32 {
		n, _ := strconv.Atoi(user[1:])
		return uint32(n % shards)
	}
	g.UseShards(func(user string) uint32 { looks++; return shardOf(user) })
	g.users = tell(func(user string, msg nodepb.Input) error {
		if m, ok := msg.(*nodepb.Attach); ok {
			attached[user]++
			g.Deliver(m.GetOrigin().GetConn(), &nodepb.Attached{Tag: m.GetTag()})
		}
		return nil
	})

	for shard := range uint32(changes) {
		g.LeaderChanged(func(user string) bool { looks++; return shardOf(user) == shard })
		if shard == 0 {
			g.Flush() // the other changes arrive during the first pass
		}
	}
	for g.Due() {
		g.Flush()
	}

	if looks > changes*many/4 {
		t.Errorf("%d changes have looked %d times at %d sessions", changes, looks, many)
	}
	if len(attached) != changes*many/shards {
		t.Errorf("%d sessions attached again, want %d", len(attached), changes*many/shards)
	}
	for user, times := range attached {
		if shardOf(user) >= changes || times != 1 {
			t.Fatalf("%s attached %d times", user, times)
		}
	}
}

// A leader change that arrives during a pass over the hibernated sessions is queued for the next pass. A session that
// wakes before then must still learn of the change, even if the current pass has already visited the session.
func TestWakingSessionLearnsOfAWaitingLeaderChange(t *testing.T) {
	g := hibernateMany(t, 2*limits.HibernatedScan)
	g.users = silent{}
	g.LeaderChanged(is("nobody"))
	g.Flush()
	g.LeaderChanged(is("u0"))
	if s := g.table.find(1); s.attachState != detached {
		t.Errorf("the session is %v", s.attachState)
	}
}
