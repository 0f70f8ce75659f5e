package history

import (
	"slices"
	"testing"
)

const team = "g_team"

// teamEvent and teamMessage arrive on a device's first connection. Time is 100 times the order.
func teamEvent(d Device, seq, order uint64, change Change, users ...string) Event {
	return GroupEvent{d, 1, seq, team, order, 100 * order, change, users}
}

func teamMessage(d Device, seq, order uint64, id string, from Device) Event {
	return Delivered{d, 1, seq, id, from, team, order, 100 * order, "text"}
}

func teamReceipt(d Device, seq, delivered, read uint64) Event {
	return Receipt{d, 1, seq, team, team, delivered, read}
}

// soundGroup is a group's history that breaks nothing. Alice creates it with Bob and sends m1.
// Carol is added, gets m2 and is removed without acking it, so the receipt does not wait for
// her. Her own message is then refused, and she does not get m4.
func soundGroup() []Event {
	return []Event{
		0: Connecting{a1, 1, 0}, Connecting{a2, 1, 0}, Connecting{b1, 1, 0}, Connecting{b2, 1, 0}, Connecting{c1, 1, 0},
		5: teamEvent(a1, 1, 1, Added, "alice", "bob"), teamEvent(a2, 1, 1, Added, "alice", "bob"),
		7: teamEvent(b1, 1, 1, Added, "alice", "bob"), teamEvent(b2, 1, 1, Added, "alice", "bob"),
		9: Sending{a1, "m1", team, "text"}, Sent{a1, "m1", team, 2, 200, false},
		11: teamMessage(a2, 2, 2, "m1", a1), teamMessage(b1, 2, 2, "m1", a1), teamMessage(b2, 2, 2, "m1", a1),
		14: ChangingMember{a1, team}, ChangedMember{a1, team, "carol", true},
		16: teamEvent(a1, 3, 3, Added, "carol"), teamEvent(a2, 3, 3, Added, "carol"),
		18: teamEvent(b1, 3, 3, Added, "carol"), teamEvent(b2, 3, 3, Added, "carol"), teamEvent(c1, 1, 3, Added, "carol"),
		21: Sending{a1, "m2", team, "text"}, Sent{a1, "m2", team, 4, 400, false},
		23: teamMessage(a2, 4, 4, "m2", a1), teamMessage(b1, 4, 4, "m2", a1), teamMessage(b2, 4, 4, "m2", a1), teamMessage(c1, 2, 4, "m2", a1),
		27: Acking{b2, 4},
		28: ChangingMember{a1, team}, ChangedMember{a1, team, "carol", false},
		30: teamEvent(a1, 5, 5, Removed, "carol"), teamEvent(a2, 5, 5, Removed, "carol"),
		32: teamEvent(b1, 5, 5, Removed, "carol"), teamEvent(b2, 5, 5, Removed, "carol"), teamEvent(c1, 3, 5, Removed, "carol"),
		35: teamReceipt(a1, 6, 4, 0), teamReceipt(a2, 6, 4, 0),
		37: Sending{c1, "m3", team, "text"}, Refused{c1, "m3", "permission_denied", false},
		39: Sending{a1, "m4", team, "text"}, Sent{a1, "m4", team, 6, 600, false},
		41: teamMessage(a2, 7, 6, "m4", a1), teamMessage(b1, 6, 6, "m4", a1), teamMessage(b2, 6, 6, "m4", a1),
		44: Acking{b1, 6}, Reading{b1, team, 6}, Receipt{b2, 1, 7, team, "bob", 6, 6},
		47: teamReceipt(a1, 8, 6, 6), teamReceipt(a2, 8, 6, 6),
	}
}

func TestBrokenGroupHistories(t *testing.T) {
	with := func(at int, events ...Event) []Event { return slices.Replace(soundGroup(), at, at+1, events...) }
	before := func(at int, events ...Event) []Event { return slices.Insert(soundGroup(), at, events...) }
	then := func(events ...Event) []Event { return append(soundGroup(), events...) }
	send := func(d Device, id string) Event { return Sending{d, id, team, "text"} }
	cases := []struct {
		name   string
		events []Event
		want   string
	}{
		{"one order for two members' messages", then(send(b1, "m5"), Sent{b1, "m5", team, 6, 700, false}), "given to m4 and to m5"},
		{"one order for a message and an event", with(42, teamEvent(b1, 6, 6, Updated)), "given to m4 and to event 6"},
		{"one order for two events", with(18, teamEvent(b1, 3, 3, Added, "dave")), "event 3 of g_team with another payload"},
		{"another order for one member", with(26, teamMessage(c1, 2, 9, "m2", a1)), "before it had 4"},
		{"orders fall on a device", slices.Insert(with(24), 32, teamMessage(b1, 6, 4, "m2", a1)), "order 4 from any member to g_team after order 5"},
		{"a message twice", then(teamMessage(b1, 9, 6, "m4", a1)), "again, and different"},
		{"an event twice", then(teamEvent(c1, 9, 5, Removed, "carol")), "again, and different"},
		{"time falls between members", then(send(c1, "m5"), Sent{c1, "m5", team, 7, 550, false}), "not later than 600"},
		{"overtaken in the outbox", before(39, send(a1, "m0"), Sent{a1, "m0", team, 7, 700, false}), "sent m0 before m4"},
		{"an order skipped", then(send(b1, "m5"), Sent{b1, "m5", team, 8, 800, false}), "hole at 7"},
		{"a gap on a device", with(24), "bob/1 got order 5 of g_team right after 3: a gap"},
		{"lost for a member", with(43), "lost: m4, order 6 of g_team, never reached bob/2"},
		{"lost for a member who was removed later", with(26), "lost: m2, order 4 of g_team, never reached carol/1"},
		{"lost on the sender's other device", with(41), "lost: m4, order 6 of g_team, never reached alice/2"},
		{"a member is not told of its removal", with(34), "lost: event 5 of g_team"},
		{"not given again to a device that had not acked it", then(Connecting{c1, 2, 2}, Drained{c1, 2}), "drained without event 5"},
		{"echoed to the device that sent it", then(teamMessage(a1, 9, 6, "m4", a1)), "its own m4"},
		{"in a direct conversation", with(42, Delivered{b1, 1, 6, "m4", a1, "alice", 6, 600, "text"}), "in conversation alice"},
		{"a message from before joining", before(20, teamMessage(c1, 1, 2, "m1", a1)), "m1, order 2 of g_team, before joining"},
		{"a message after removal", then(teamMessage(c1, 4, 6, "m4", a1)), "m4, order 6 of g_team, before joining or after removal"},
		{"a message in place of the removal", append(with(34), teamMessage(c1, 4, 6, "m4", a1)), "at which its user was not a member"},
		{"accepted from a former member", then(send(c1, "m5"), Sent{c1, "m5", team, 7, 700, false}), "its sender carol was not a member"},
		{"refused, and delivered all the same", then(teamMessage(b1, 9, 7, "m3", c1)), "every attempt was refused"},
		{"refused at the second attempt, and delivered", append(before(37, send(c1, "m3")), teamMessage(b1, 9, 7, "m3", c1)), "refused for good"},
		{"delivered, and refused at the second attempt", then(send(a1, "m4"), Refused{a1, "m4", "permission_denied", false}), "refused for good"},
		{"a member is refused", then(send(b1, "m5"), Refused{b1, "m5", "permission_denied", false}), "m5 was refused as a non-member's"},
		{"a confirmed removal is lost", then(ChangingMember{a1, team}, ChangedMember{a1, team, "bob", false}), "the change of member bob was confirmed"},
		{"a confirmed removal takes effect late", before(21, ChangingMember{a1, team}, ChangedMember{a1, team, "carol", false}), "disagrees from order 3 to 3"},
		{"delivered receipt before a member's ack", with(27), "delivered up to 4, but bob had not come to order 2"},
		{"receipt before a removal that would excuse it", before(28, teamReceipt(a1, 4, 4, 0), send(b1, "m9"), Sent{b1, "m9", team, 5, 500, false})[:31], "carol had not come to order 4"},
		{"read receipt before a member's read", with(45), "read up to 6, but bob had not come to order 2"},
		{"receipt for a message to come", with(35, teamReceipt(a1, 6, 6, 0)), "had no order 6 yet"},
		{"receipt falls", then(teamReceipt(a1, 9, 4, 6)), "fell from"},
		{"receipt lost", with(48), "alice/2: last receipt of g_team says delivered 4"},
		{"read receipt lost", with(48, teamReceipt(a2, 8, 6, 0)), "says delivered 6, read 0"},
		{"the reader's other device is not told", with(46), "another device of its user read up to 6"},
	}
	for _, c := range cases {
		t.Run(c.name, func(t *testing.T) { wantFault(t, complete(c.events), c.want) })
	}
}

// Undelivered asks for deliveries only, and forgets an entry once it has arrived.
func TestUndelivered(t *testing.T) {
	j, events := NewChecker(all), soundGroup()
	j.Check(events[:43])
	wantFault(t, j.Undelivered(), "never reached bob/2")
	j.Check(events[43:44])
	for _, fault := range j.Undelivered() {
		t.Error(fault)
	}
}
