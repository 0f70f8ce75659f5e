package history

import "github.com/rookery-im/rookery/internal/testing/tally"

// Kept is a message in a page of the server's history.
type Kept struct {
	ID          string
	From        Device
	Order, Time uint64
	Payload     string
}

// CheckKept checks all that the server keeps of a user's conversation, oldest first. The user must
// have been in a group from its start. A sender's copy may still be on its way, so the caller
// repeats a check that fails.
func (j *Checker) CheckKept(user, peer string, kept []Kept) []error {
	belongs := func(m *message) bool {
		return m.to == peer && (m.by.User == user || IsGroup(peer)) || m.to == user && m.by.User == peer
	}
	return j.tentatively(func() {
		where := "the history of " + user + " with " + peer
		seen, orders, last := map[*message]bool{}, map[direction]uint64{}, uint64(0)
		for _, k := range kept {
			m := j.messages[k.ID]
			switch {
			case m == nil || !belongs(m) || m.refusals >= m.attempts:
				j.fault("%s has %s, which was not accepted there", where, k.ID)
				continue
			case seen[m]:
				j.fault("%s has %s twice", where, k.ID)
			case k.From != m.by || k.Payload != m.payload || m.known && (k.Order != m.order || k.Time != m.time):
				j.fault("%s has %s changed: %+v", where, k.ID, k)
			case !j.keptInOrder(m.direction(), k.Order > orders[m.direction()], k.Time >= last):
				j.fault("%s has %s out of order", where, k.ID)
			}
			seen[m], orders[m.direction()], last = true, k.Order, k.Time
		}
		for _, m := range j.inOrder {
			if m.known && belongs(m) && !seen[m] {
				j.fault("%s lacks %s from %s, order %d", where, m.id, m.by, m.order)
			}
		}
	})
}

// keptInOrder judges two neighbours in a history. A group's is sorted by order, and a direct chat's
// by time. The two agree, unless time has fallen, which inTime has judged.
func (j *Checker) keptInOrder(dir direction, orderRises, timeRises bool) bool {
	sorted := timeRises
	if IsGroup(dir.to) {
		sorted = orderRises
	}
	return sorted && j.counts.Passes(KeptInOrder, orderRises && timeRises, tally.If(j.fell[dir], "time has fallen in its conversation"))
}
