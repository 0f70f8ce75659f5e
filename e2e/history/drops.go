package history

import "github.com/rookery-im/rookery/internal/testing/tally"

// AllowDrops is for histories in which mailboxes may reach their quota. A device may then
// lack entries that another device of its user has acked, but no more than it is told of.
func (j *Checker) AllowDrops() { j.drops = true }

// mayDrop reports whether the server may have dropped a message for the device by now. A
// device is not given what it sent, but acks it with any later entry.
func (j *Checker) mayDrop(m *message, d Device) bool {
	if !j.drops || m == nil {
		return false
	}
	return m.acked[d.User] || m.by.User == d.User && j.states[m.by].acked >= max(1, m.seqs[d.User])
}

const droppable = "a full mailbox may have dropped it"

func (j *Checker) ifDroppable(m *message, d Device) string {
	return tally.If(j.mayDrop(m, d), droppable)
}

// ifDroppableBetween returns an excuse if there are orders between two, and mayDrop holds for each.
func (j *Checker) ifDroppableBetween(d Device, dir direction, after, before uint64) string {
	for o := after + 1; o < before; o++ {
		if !j.mayDrop(j.byOrder[dir][o], d) {
			return ""
		}
	}
	return tally.If(after+1 < before, droppable)
}

// groupGap is firstInGroup's check with drops, where a device may miss its user's addition
// or removal. Orders that are not known yet are checked at rest.
func (j *Checker) groupGap(d Device, g *group, after, before uint64) {
	for o := after + 1; o < before && o <= g.known(); o++ {
		if m := j.log(g)[o]; g.isFor(d.User, o) && m.by != d && !j.mayDrop(m, d) {
			j.fault("%s got order %d of %s right after %d: a gap", d, before, g.id, after)
			return
		}
	}
}

// countDropped checks that a drained device was told of every message that it lacks. It may
// be told of more: notices repeat, and count entries that it received without acking.
func (j *Checker) countDropped(d Device, storedBefore int) {
	state := j.states[d]
	var missing uint64
	for _, m := range state.waiting {
		if _, has := m.delivered[d]; !has && m.stored[d.User] < storedBefore && j.mayDrop(m, d) {
			missing++
		}
	}
	if missing > state.skipped {
		j.fault("%s lacks %d entries, and was told that %d were skipped", d, missing, state.skipped)
	}
}
