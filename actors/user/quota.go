package user

import (
	"slices"

	"github.com/rookery-im/rookery/internal/fault"
	"github.com/rookery-im/rookery/internal/limits"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
)

// This file keeps one device that does not ack from blocking the user's others. At a
// quota, the mailbox drops the oldest entries that another device has acked, and no more
// of them than it must. skipped.go tells the devices that miss them.

// loadDroppable loads the conversations of all entries once the mailbox is half full,
// because any of them may be dropped from then on. Later entries bring their own.
func (s *State) loadDroppable() {
	if !s.allPeersLoaded && len(s.devices) > 1 && (len(s.index) >= s.settings.MailboxEntries/2 || s.bytes >= s.settings.MailboxBytes/2) {
		s.loadFor(s.index)
		s.allPeersLoaded = true
	}
}

// taken reports whether a device has acked the entry. The device that sent an entry is not
// given it, but acks it with any later one.
func (s *State) taken(it *item) bool {
	if it.acked {
		return true
	}
	sender := s.device(it.skip)
	return sender != nil && sender.cursor >= it.seq
}

// eachDroppable calls visit with the positions of the entries that match and may be
// dropped, oldest first, until it returns false. It looks no further than the furthest
// cursor, so it costs nothing for a user whose devices are all away.
func (s *State) eachDroppable(match func(*item) bool, visit func(i int) bool) {
	if s.keepsAll {
		return
	}
	var furthest uint64
	for _, d := range s.devices {
		furthest = max(furthest, d.cursor)
	}
	for i := 0; i < len(s.index) && s.index[i].seq <= furthest; i++ {
		it := &s.index[i]
		if match(it) && s.taken(it) && (!it.needsConv() || s.cached(it.peer) != nil) && !visit(i) {
			return
		}
	}
}

// The entries that count in each quota, see State.count.
func isGroupRef(it *item) bool { return it.group }
func isCopy(it *item) bool     { return it.kind == itemCopy }
func isDirect(it *item) bool   { return !it.group && (it.kind == itemInbound || it.kind == itemEvent) }

// exceeded reports whether an excess over a quota is left.
func (x sum) exceeded() bool { return x.entries > 0 || x.bytes > 0 }

func (x *sum) subtract(it *item) { x.entries, x.bytes = x.entries-1, x.bytes-int(it.size) }

// pick returns the positions of the oldest droppable entries that match, and subtracts
// them from the excess until none is left.
func (s *State) pick(excess *sum, match func(*item) bool) (picked []int) {
	if excess.exceeded() {
		s.eachDroppable(match, func(i int) bool {
			picked = append(picked, i)
			excess.subtract(&s.index[i])
			return excess.exceeded()
		})
	}
	return picked
}

// makeSpace makes space for a message from a peer. If it cannot make enough, it drops
// nothing and returns the refusal.
func (t *stepper) makeSpace(c *conv, size int) *nodepb.Fault {
	set := t.settings
	total := sum{t.entries + 1 - set.MailboxEntries, t.bytes + size - set.MailboxBytes}
	used := t.share(c)
	share := sum{used.entries + 1 - set.MailboxEntries/limits.SenderShare, used.bytes + size - set.MailboxBytes/limits.SenderShare}
	if !total.exceeded() && !share.exceeded() {
		return nil
	}
	fromPeer := func(it *item) bool { return it.kind == itemInbound && it.peer == c.peer && c.current(it.order) != 0 }
	own := t.pick(&share, fromPeer)
	var lastOwn uint64
	for _, i := range own {
		total.subtract(&t.index[i])
		lastOwn = t.index[i].seq
	}
	others := t.pick(&total, func(it *item) bool { return isDirect(it) && (it.seq > lastOwn || !fromPeer(it)) })
	switch {
	case total.exceeded():
		return fault.New(fault.MailboxFull, "", "to.user: the mailbox is full")
	case share.exceeded():
		return fault.New(fault.MailboxFull, fault.ReasonSenderShare, "to.user: your share of the mailbox is full")
	}
	picked := slices.Concat(own, others)
	slices.Sort(picked)
	t.drop(picked)
	return nil
}

// groupCapacity is how many more group references the mailbox takes if it drops what it may.
// It stops counting at want.
func (s *State) groupCapacity(want int) int {
	space := s.groupSpace()
	if space < want {
		s.eachDroppable(isGroupRef, func(int) bool {
			space++
			return space < want
		})
	}
	return min(space, want)
}

// trim ends a step. It brings group references back to their quota, and leaves space for
// one more copy, because copies are accepted by other actors.
func (t *stepper) trim() {
	if t.groupSpace() < 0 {
		t.drop(t.pick(&sum{entries: -t.groupSpace()}, isGroupRef))
	}
	if t.copiesFull() {
		t.drop(t.pick(&sum{t.copies.entries + 1 - t.settings.MailboxEntries, t.copies.bytes + 1 - t.settings.MailboxBytes}, isCopy))
	}
}

// drop deletes the entries at ascending positions in the index.
func (t *stepper) drop(picked []int) {
	if len(picked) == 0 {
		return
	}
	for _, d := range t.devices {
		t.countSkipped(d, picked)
	}
	var gone []uint64
	var lost []string
	for _, i := range picked {
		it := t.index[i]
		gone = append(gone, it.seq)
		lost = t.discard(it, lost) // only a note to oneself can be lost: no other device has acked it
		if it.group && it.order > t.conv(it.peer).delivered {
			t.conv(it.peer).remember(it.order) // or a reload would read it from the branch again
		}
	}
	// The entries are near the front, so move what precedes them instead of what follows.
	to := picked[len(picked)-1]
	for i, next := to, len(picked)-1; i >= 0; i-- {
		if next >= 0 && picked[next] == i {
			next--
			continue
		}
		t.index[to] = t.index[i]
		to--
	}
	t.index = t.index[len(picked):]
	for _, peer := range lost {
		t.conv(peer).advance()
	}
	t.progress(gone, nil, lost...)
	t.receipts(lost)
}
