package route

import (
	"slices"
	"testing"
	"time"
)

// Each case feeds the directory some events and checks the leader of shard 1.
func TestDirectory(t *testing.T) {
	start := time.Unix(1_700_000_000, 0)
	ms := func(n int) time.Time { return start.Add(time.Duration(n) * time.Millisecond) }
	heartbeat := func(node uint16, incarnation, beat uint64, terms ...uint64) Heartbeat {
		s := Heartbeat{Node: node, Incarnation: incarnation, Seq: beat}
		for i, term := range terms {
			if term > 0 {
				s.Leads = append(s.Leads, Lead{uint32(i + 1), term})
			}
		}
		return s
	}
	type act func(d *Directory)
	receive := func(at int, s Heartbeat, want Freshness) act {
		return func(d *Directory) {
			if got := d.Heartbeat(s, ms(at)); got != want {
				t.Errorf("heartbeat %+v at %d is %v, want %v", s, at, got, want)
			}
		}
	}
	for _, c := range []struct {
		name          string
		acts          []act
		at            int
		node          uint16 // 0: no leader is known
		term          uint64
		leaderChanges int // times
	}{
		{"nothing is known", nil, 0, 0, 0, 0},
		{"cannot encode a heartbeat", []act{receive(0, heartbeat(2, 1, 1, 5), Current)}, 100, 2, 5, 0},
		{"the same again", []act{receive(0, heartbeat(2, 1, 1, 5), Current), receive(300, heartbeat(2, 1, 2, 5), Current)}, 1700, 2, 5, 0},
		{"not confirmed for too long", []act{receive(0, heartbeat(2, 1, 1, 5), Current)}, 1500, 0, 5, 0},
		{"confirmed again", []act{receive(0, heartbeat(2, 1, 1, 5), Current), receive(5000, heartbeat(2, 1, 2, 5), Current)}, 5100, 2, 5, 0},
		{"a higher term wins", []act{receive(0, heartbeat(2, 1, 1, 5), Current), receive(10, heartbeat(3, 1, 1, 6), Current)}, 20, 3, 6, 1},
		{"a deposed leader still claims it", []act{receive(0, heartbeat(3, 1, 1, 6), Current), receive(10, heartbeat(2, 1, 1, 5), Current)}, 20, 3, 6, 0},
		{"nor does it confirm", []act{receive(0, heartbeat(3, 1, 1, 6), Current), receive(1400, heartbeat(2, 1, 1, 5), Current)}, 1600, 0, 6, 0},
		{"a term has one leader", []act{receive(0, heartbeat(3, 1, 1, 6), Current), receive(10, heartbeat(2, 1, 1, 6), Current)}, 20, 3, 6, 0},
		{"a heartbeat that was overtaken", []act{receive(0, heartbeat(2, 1, 2), Current), receive(10, heartbeat(2, 1, 1, 5), Stale)}, 20, 0, 0, 0},
		{"an earlier incarnation's", []act{receive(0, heartbeat(2, 2, 1), Current), receive(10, heartbeat(2, 1, 9, 5), Stale)}, 20, 0, 0, 0},
		{"a new incarnation leads nothing", []act{receive(0, heartbeat(2, 1, 7, 5), Current), receive(10, heartbeat(2, 2, 1), Restarted)}, 20, 0, 5, 0},
		{"until it announces it", []act{receive(0, heartbeat(2, 1, 7, 5), Current), receive(10, heartbeat(2, 2, 1, 6), Restarted)}, 20, 2, 6, 1},
		{"it stops announcing it", []act{receive(0, heartbeat(2, 1, 1, 5), Current), receive(10, heartbeat(2, 1, 2), Current)}, 20, 0, 5, 0},
		{"it leads another term", []act{receive(0, heartbeat(2, 1, 1, 5), Current), receive(10, heartbeat(2, 1, 2, 7), Current)}, 20, 2, 7, 1},
		{"a hint that knows more", []act{receive(0, heartbeat(2, 1, 1, 5), Current), func(d *Directory) { d.Hint(1, 3, 6, ms(10)) }}, 20, 3, 6, 1},
		{"a hint that knows less", []act{receive(0, heartbeat(2, 1, 1, 5), Current), func(d *Directory) { d.Hint(1, 3, 4, ms(10)) }}, 20, 2, 5, 0},
		{"a hint confirms nothing", []act{receive(0, heartbeat(2, 1, 1, 5), Current), func(d *Directory) { d.Hint(1, 2, 5, ms(1400)) }}, 1600, 0, 5, 0},
		{"a hint without a leader", []act{func(d *Directory) { d.Hint(1, 0, 6, ms(10)) }}, 20, 0, 0, 0},
		{"it resigns", []act{receive(0, heartbeat(2, 1, 1, 5), Current), func(d *Directory) { d.Resign(1, 2, 5) }}, 20, 0, 5, 0},
		{"another resigns", []act{receive(0, heartbeat(2, 1, 1, 5), Current), func(d *Directory) { d.Resign(1, 3, 5) }}, 20, 2, 5, 0},
		{"it resigned earlier", []act{receive(0, heartbeat(2, 1, 1, 5), Current), func(d *Directory) { d.Resign(1, 2, 4) }}, 20, 2, 5, 0},
		{"it has left, and a stale claim follows", []act{receive(0, heartbeat(2, 1, 1, 5), Current), func(d *Directory) { d.Left(1, 2, 5); d.Confirm(1, 2, 5, ms(10)); d.Hint(1, 2, 5, ms(10)) }}, 20, 0, 5, 0},
		{"it has left a term that is news", []act{receive(0, heartbeat(3, 1, 1, 4), Current), func(d *Directory) { d.Left(1, 2, 5) }, receive(10, heartbeat(2, 1, 1, 5), Current)}, 20, 0, 5, 1},
		{"it has left, and leads anew", []act{receive(0, heartbeat(2, 1, 1, 5), Current), func(d *Directory) { d.Left(1, 2, 5) }, receive(10, heartbeat(2, 1, 2, 6), Current)}, 20, 2, 6, 1},
		{"it left earlier", []act{receive(0, heartbeat(2, 1, 1, 5), Current), func(d *Directory) { d.Left(1, 2, 4) }}, 20, 2, 5, 0},
		{"it is no member any more", []act{receive(0, heartbeat(2, 1, 1, 5), Current), func(d *Directory) { d.Remove(2) }}, 20, 0, 5, 0},
		{"shards that there are none of", []act{receive(0, heartbeat(2, 1, 1, 0, 0, 0, 9), Current), func(d *Directory) { d.Hint(0, 2, 9, ms(0)); d.Confirm(4, 2, 9, ms(0)) }}, 20, 0, 0, 0},
	} {
		t.Run(c.name, func(t *testing.T) {
			d := NewDirectory(3, start)
			leaderChanges := 0
			for _, act := range c.acts {
				act(d)
				leaderChanges += len(d.TakeLeaderChanges())
			}
			node, term, ok := d.Leader(1, ms(c.at))
			if ok != (c.node != 0) || ok && node != c.node || term != c.term || d.Term(1) != c.term {
				t.Errorf("node %d in term %d, %v; want %d in %d", node, term, ok, c.node, c.term)
			}
			if leaderChanges != c.leaderChanges {
				t.Errorf("changed %d times, want %d", leaderChanges, c.leaderChanges)
			}
		})
	}
}

// A shard without a confirmed leader for ten seconds is reported once per outage,
// even if it never had a leader.
func TestDirectoryReportsUnreachableOnce(t *testing.T) {
	start := time.Unix(1_700_000_000, 0)
	d := NewDirectory(2, start)
	d.Confirm(1, 2, 5, start)
	parted := func(at time.Duration) []uint32 {
		return d.Unreachable(start.Add(at))
	}
	if p := parted(UnreachableAfter - 1); len(p) > 0 {
		t.Errorf("%v unreachable too soon", p)
	}
	if p := parted(UnreachableAfter); !slices.Equal(p, []uint32{1, 2}) {
		t.Errorf("%v unreachable, want both", p)
	}
	if p := parted(2 * UnreachableAfter); len(p) > 0 {
		t.Errorf("%v unreachable twice", p)
	}
	d.Confirm(1, 2, 5, start.Add(2*UnreachableAfter))
	if p := parted(3 * UnreachableAfter); !slices.Equal(p, []uint32{1}) {
		t.Errorf("%v unreachable, want the one that was confirmed", p)
	}
}

// Nodes are listed by load, and silent ones not at all.
func TestDirectoryNodes(t *testing.T) {
	now := time.Unix(1_700_000_000, 0)
	d := NewDirectory(1, now)
	for i, l := range []Load{{Connections: 100, Lag: 25 * time.Millisecond}, {Connections: 900, Lag: 3 * time.Millisecond}, {Connections: 800, Lag: 9 * time.Millisecond}} {
		d.Heartbeat(Heartbeat{Node: uint16(i + 1), Incarnation: 1, Seq: 1, Load: l}, now)
	}
	d.Heartbeat(Heartbeat{Node: 9, Incarnation: 1, Seq: 1}, now.Add(-SuspectAfter))
	d.Seen(8, 1, now) // it sent a message, but no load report
	d.SetLoad(7, Load{Connections: 850}, now)
	if got, want := d.Nodes(now), []uint16{3, 7, 2, 1}; !slices.Equal(got, want) {
		t.Errorf("nodes %v, want %v", got, want)
	}
}

// The former leader stays known although the shard had no leader for a while.
func TestSuccession(t *testing.T) {
	start := time.Unix(1_700_000_000, 0)
	d := NewDirectory(1, start)
	d.Confirm(1, 3, 5, start)
	d.Resign(1, 3, 5)
	d.Confirm(1, 2, 6, start.Add(time.Second))
	d.Confirm(1, 2, 6, start.Add(time.Minute))
	if got := d.Succession(1); got != (Succession{Leader: 2, Former: 3, At: start.Add(time.Second)}) {
		t.Errorf("got %+v", got)
	}
}
