package history

import (
	"slices"
	"testing"
)

// Clocks that are hours apart excuse a time that falls only where an actor can have ignored the earlier one.
func TestClocksApart(t *testing.T) {
	const alice, bob, carol, hour = 0, 1, 2, maxAhead
	shards := map[string]uint32{"alice": alice, "bob": bob, "carol": carol}
	type reading struct {
		before int // the event
		shard  uint32
		millis uint64
	}
	start := []Event{
		Connecting{a1, 1, 0}, Connecting{b1, 1, 0},
		Sending{a1, "m1", "bob", ""}, Delivered{b1, 1, 1, "m1", a1, "alice", 1, 100, ""}, // 2, 3
	}
	next := []Event{Sending{a1, "m2", "bob", ""}, Sent{a1, "m2", "bob", 2, 90, false}} // 4, 5
	reply := []Event{Sending{b1, "m2", "alice", ""}, Sent{b1, "m2", "alice", 1, 90, false}}
	lateReply := append([]Event{Connecting{b1, 2, 1}}, reply...)
	for _, c := range []struct {
		name     string
		events   []Event
		readings []reading
		excused  bool
	}{
		{"the recipient's clock goes back", next, []reading{{3, bob, 3 * hour}, {5, bob, hour}}, true},
		{"it goes back by an hour only", next, []reading{{3, bob, 2 * hour}, {5, bob, hour}}, false},
		{"it went back before both", next, []reading{{1, bob, 3 * hour}, {2, bob, hour}, {5, bob, hour}}, false},
		{"another shard's goes back", next, []reading{{3, carol, 3 * hour}, {5, carol, hour}}, false},
		{"a reply to a slow clock", reply, []reading{{3, bob, 3 * hour}, {5, alice, hour}}, true},
		{"a reply to one that has caught up", reply, []reading{{3, bob, 3 * hour}, {4, alice, hour}, {5, alice, 3 * hour}}, false},
		{"a reply from a slow clock", reply, []reading{{1, carol, 3 * hour}, {3, bob, hour}}, false},
		{"the same on a new connection", lateReply, []reading{{1, carol, 3 * hour}, {3, bob, hour}}, true},
	} {
		t.Run(c.name, func(t *testing.T) {
			j := NewChecker(all)
			j.WatchClocks(func(actor string) uint32 { return shards[actor] })
			var faults []error
			for i, e := range slices.Concat(start, c.events) {
				for _, r := range c.readings {
					if r.before == i {
						j.ReadClock(r.shard, r.millis)
					}
				}
				faults = j.Check([]Event{e})
			}
			if !c.excused {
				wantFault(t, faults, "not later than")
			} else if len(faults) > 0 {
				t.Error(faults)
			}
		})
	}
}
