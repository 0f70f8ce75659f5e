package history

import "testing"

// The checker accepts a restore that repeats a group message and loses a later one, and finds each way to get that wrong.
func TestRestores(t *testing.T) {
	const floor = 1 << 48
	alice, bob := Device{"alice", 1}, Device{"bob", 1}
	say := func(id string, order uint64) []Event {
		return []Event{Sending{Device: alice, ID: id, To: "g_1"}, Sent{Device: alice, ID: id, To: "g_1", Order: order, Time: order}}
	}
	gets := func(id string, order, seq uint64) Event {
		return Delivered{Device: bob, Conn: 1, Seq: seq, ID: id, From: alice, Peer: "g_1", Order: order, Time: order}
	}
	receipt := Receipt{Device: alice, Conn: 1, Seq: floor + 1, Peer: "g_1", By: "g_1", Delivered: floor + 1}
	held, fresh, truth := gets("held", 1, floor+1), gets("new", floor+1, floor+2), Excepted{alice, []Range{{2, floor}}}
	for want, end := range map[string][]Event{
		"":                        {held, fresh, truth, receipt},
		"held from alice/1":       {fresh},
		"false receipt: lost":     {held, fresh, receipt},
		"lists held as":           {held, fresh, Excepted{alice, []Range{{1, floor}}}, receipt},
		"got order 1 from":        {fresh, gets("held", 1, floor+3), truth, receipt},
		"alice got no receipt":    {held, fresh},
		"it was to begin after 7": {gets("held", 1, 7), fresh, truth, receipt},
	} {
		j := NewChecker([]Device{alice, bob})
		j.AllowRestores()
		j.Check([]Event{Restored{}}) // so that the group needs no events
		j.Check([]Event{Connecting{Device: alice, Conn: 1}})
		j.Check(append(say("held", 1), BackingUp{}))
		j.Check(append(say("lost", 2), Restored{}, Connecting{Device: alice, Conn: 1}, Connecting{Device: bob, Conn: 1, Acked: 7}))
		j.Check(append(say("new", floor+1), end...))
		if faults := j.CheckAtRest(); want != "" {
			wantFault(t, faults, want)
		} else if len(faults) > 0 {
			t.Error(faults)
		}
	}
}
