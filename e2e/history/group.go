package history

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/rookery-im/rookery/internal/testing/tally"
)

// IsGroup reports whether the name of a conversation is that of a group.
func IsGroup(peer string) bool { return strings.HasPrefix(peer, "g_") }

// anyMember is the sender in a group's one direction.
const anyMember = "any member"

// group is what is known of one group. Its log is in Checker.byOrder.
type group struct {
	id  string
	top uint64 // highest order that is known
	// members lists the members after each order, from 0 up to the first hole in the log.
	members [][]string
	inside  map[Device]bool   // the last that the device was told is that its user joined
	acked   map[string]uint64 // user -> highest order that one of its devices acked
	asked   map[Device]uint64 // top when the device began its newest change of members
	told    map[string]Receipt
	answers []answer
	claims  []claim
}

// answer is the server's word that a user was, or was not, a member at some moment
// between a request and its response.
type answer struct {
	what     string
	user     string
	member   bool
	from     uint64 // top before the request
	position int    // of the first message begun after the response
}

// claim is a group's receipt, with what the members had done when it first arrived.
type claim struct {
	Receipt
	before      Receipt // the user's previous one
	at          int
	position    int
	acked, read map[string]uint64
}

func (j *Checker) group(id string) *group {
	if j.groups[id] == nil {
		j.groups[id] = &group{
			id: id, members: [][]string{nil}, inside: map[Device]bool{}, acked: map[string]uint64{},
			asked: map[Device]uint64{}, told: map[string]Receipt{},
		}
	}
	return j.groups[id]
}

func (j *Checker) log(g *group) map[uint64]*message { return j.byOrder[direction{anyMember, g.id}] }

// known is the order up to which the log has no hole.
func (g *group) known() uint64 { return uint64(len(g.members) - 1) }

// isMember reports whether the user was a member just after an order.
func (g *group) isMember(user string, order uint64) bool {
	return slices.Contains(g.members[order], user)
}

// isFor reports whether a user may read an order. That includes its own removal.
func (g *group) isFor(user string, order uint64) bool {
	return g.isMember(user, order) || g.isMember(user, order-1)
}

// leftAt returns the first order from this one on after which the user was not a member,
// or 0.
func (g *group) leftAt(user string, order uint64) uint64 {
	for ; order <= g.known(); order++ {
		if !g.isMember(user, order) {
			return order
		}
	}
	return 0
}

func (m *message) adds(user string) bool {
	return m.change == Added && slices.Contains(m.users, user)
}

func (m *message) removes(user string) bool {
	return m.change == Deleted || m.change == Removed && slices.Contains(m.users, user)
}

// groupEvent treats an event as a message that no device sent, and whose id is its order.
func (j *Checker) groupEvent(e GroupEvent) {
	m := j.message(fmt.Sprintf("event %d of %s", e.Order, e.Group))
	content := fmt.Sprint(e.Change, e.Users)
	if m.attempts == 0 {
		m.attempts, m.to, m.payload, m.change, m.users = 1, e.Group, content, e.Change, e.Users
		if before := j.log(j.group(e.Group))[e.Order-1]; before != nil {
			m.begun = before.begun
		}
	}
	j.delivered(Delivered{Device: e.Device, Conn: e.Conn, Seq: e.Seq, ID: m.id, Peer: e.Group, Order: e.Order, Time: e.Time, Payload: content})
}

// extendLog works out the members at the orders that a newly known one makes contiguous.
func (j *Checker) extendLog(g *group, order uint64) {
	g.top = max(g.top, order)
	for m := j.log(g)[g.known()+1]; m != nil; m = j.log(g)[g.known()+1] {
		members := g.members[g.known()]
		switch m.change {
		case "":
			if !slices.Contains(members, m.by.User) {
				j.fault("%s has order %d in %s, at which its sender %s was not a member", m.id, m.order, g.id, m.by.User)
			}
		case Added:
			members = slices.Concat(members, m.users)
		case Removed, Deleted:
			members = slices.DeleteFunc(slices.Clone(members), m.removes)
		case Updated:
		}
		g.members = append(g.members, members)
	}
}

// firstInGroup checks that a device's entries continue from the order last, within the
// membership that the device itself was told of.
func (j *Checker) firstInGroup(d Device, m *message, last uint64) {
	g := j.group(m.to)
	switch {
	case j.drops:
		j.groupGap(d, g, last, m.order)
	case g.inside[d]:
		for o := last + 1; o < m.order; o++ {
			// An order that is not known yet may be the device's own message.
			if skipped := j.log(g)[o]; skipped != nil && skipped.by != d {
				j.fault("%s got order %d of %s right after %d: a gap", d, m.order, g.id, last)
				break
			}
		}
	case !m.adds(d.User):
		j.fault("%s got %s, order %d of %s, before joining or after removal", d, m.id, m.order, g.id)
		return
	}
	g.inside[d] = !m.removes(d.User)
}

// answered notes what a response says of a user's membership.
func (j *Checker) answered(g *group, what, user string, member bool, from uint64) {
	g.answers = append(g.answers, answer{fmt.Sprintf("%s at event %d", what, j.at), user, member, from, len(j.inOrder)})
}

// groupReceipt keeps a receipt for CheckAtRest. Only the whole log says whose ack it needed.
func (j *Checker) groupReceipt(e Receipt) {
	g := j.group(e.Peer)
	before := g.told[e.Device.User]
	if e.Delivered <= before.Delivered && e.Read <= before.Read {
		return
	}
	c := claim{Receipt: e, before: before, at: j.at, position: len(j.inOrder), acked: maps.Clone(g.acked), read: map[string]uint64{}}
	for _, d := range j.devices {
		c.read[d.User] = max(c.read[d.User], j.read[d][g.id])
	}
	g.claims = append(g.claims, c)
	g.told[e.Device.User] = Receipt{Delivered: max(e.Delivered, before.Delivered), Read: max(e.Read, before.Read)}
}

// limits returns, for each position in inOrder and for the end, an order that the group
// had not reached yet: the lowest of a message begun from then on.
func (j *Checker) limits(g *group) []uint64 {
	limits := make([]uint64, len(j.inOrder)+1)
	limits[len(j.inOrder)] = g.known() + 1
	for i, m := range slices.Backward(j.inOrder) {
		if limits[i] = limits[i+1]; m.to == g.id && m.known {
			limits[i] = min(limits[i], m.order)
		}
	}
	return limits
}

// completeGroup checks a group at rest. The caller reports a hole in its log.
func (j *Checker) completeGroup(g *group) {
	if g.known() < g.top {
		return
	}
	j.groupDeliveries(g)
	limits := j.limits(g)
	for _, a := range g.answers {
		j.counts.Ran(GroupAnswers)
		agrees := func(members []string) bool { return slices.Contains(members, a.user) == a.member }
		if limit := limits[a.position]; a.from >= limit || !slices.ContainsFunc(g.members[a.from:limit], agrees) {
			j.fault("%s, but the log of %s disagrees from order %d to %d", a.what, g.id, a.from, limit-1)
		}
	}
	for _, c := range g.claims {
		j.checkClaim(g, c, limits[c.position])
	}
	for _, d := range j.devices {
		j.lastGroupReceipt(g, d)
		j.ownReadMark(d, g.id)
	}
}

// groupDeliveries checks that each device has exactly the entries of its user's memberships.
func (j *Checker) groupDeliveries(g *group) {
	for o := uint64(1); o <= g.known(); o++ {
		m := j.log(g)[o]
		for _, d := range j.devices {
			switch _, has := m.delivered[d]; {
			case !g.isFor(d.User, o) && !j.counts.Passes(GroupMembersOnly, !has):
				j.fault("%s got %s, order %d of %s, at which its user was not a member", d, m.id, o, g.id)
			case g.isFor(d.User, o) && d != m.by && !j.counts.Passes(GroupNothingLost, has, j.ifDroppable(m, d)):
				j.fault("lost: %s, order %d of %s, never reached %s", m.id, o, g.id, d)
			}
		}
	}
}

// checkClaim checks a receipt against the members at each message that it newly covers. A
// member who was removed below the order limit is not waited for.
func (j *Checker) checkClaim(g *group, c claim, limit uint64) {
	if top := max(c.Delivered, c.Read); top >= limit {
		j.fault("%s: early receipt at event %d: %s had no order %d yet", c.Device, c.at, g.id, top)
		return
	}
	check := func(what string, after, upTo uint64, reached func(user string) uint64) {
		for o := after + 1; o <= upTo; o++ {
			if j.log(g)[o].by.User != c.Device.User {
				continue
			}
			for _, user := range g.members[o] {
				left := g.leftAt(user, o)
				ifRemoved := tally.If(left != 0 && left < limit, "the member was removed")
				if user != c.Device.User && !j.counts.Passes(GroupReceipt, reached(user) >= o, ifRemoved) {
					j.fault("%s: early receipt at event %d: %s %s up to %d, but %s had not come to order %d", c.Device, c.at, g.id, what, upTo, user, o)
					return
				}
			}
		}
	}
	check("delivered", c.before.Delivered, c.Delivered, func(user string) uint64 { return max(c.acked[user], c.read[user]) })
	check("read", c.before.Read, c.Read, func(user string) uint64 { return c.read[user] })
}

// lastGroupReceipt checks that a member's device has the receipt for its user's last message.
func (j *Checker) lastGroupReceipt(g *group, d Device) {
	last := g.known()
	for last > 0 && j.log(g)[last].by.User != d.User {
		last--
	}
	if last == 0 || g.leftAt(d.User, last) != 0 {
		return
	}
	others := slices.DeleteFunc(slices.Clone(g.members[last]), func(user string) bool { return user == d.User || g.leftAt(user, last) != 0 })
	unread := slices.ContainsFunc(others, func(user string) bool { return j.readBy(user, g.id, Device{}) < last })
	if r := j.states[d].receipts[g.id+" by "+g.id]; len(others) > 0 && (r.Delivered < last || !unread && r.Read < last) {
		j.fault("%s: last receipt of %s says delivered %d, read %d; its user's last message is %d", d, g.id, r.Delivered, r.Read, last)
	}
}

// Undelivered returns the entries of groups that a device should have and lacks. Unlike
// CheckAtRest, it does not need the devices to have acked, read or reconnected.
func (j *Checker) Undelivered() []error {
	return j.tentatively(func() {
		for _, id := range slices.Sorted(maps.Keys(j.groups)) {
			j.groupDeliveries(j.groups[id])
		}
	})
}
