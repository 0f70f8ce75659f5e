package client_test

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"

	"github.com/rookery-im/rookery/client"
	"github.com/rookery-im/rookery/internal/testing/tally"
)

// The simulation checks four promises:
//
//  1. A message or a change becomes readable, or its sender is told: unreadMessages, and showMessage.
//  2. No plaintext of an encrypted conversation reaches the server: wrote, and requested.
//  3. Whoever has left cannot read on, and no message key is used twice: judgeLeavers, and encrypted.
//  4. One device's messages to one conversation keep their order: judgeOrder.

// judge waits until all devices are at rest, and the promises hold.
func (s *simulation) judge() {
	s.t.Helper()
	var leavers, readers tally.Counts

	// What one device sends at rest can make another answer, so the promises must hold in two rounds.
	for range 2 {
		for _, d := range s.devicesOf(s.users...) {
			d.encryption()
			s.poll(func() []string {
				return unless(len(d.Unsent()) == 0, "%s has messages that are neither sent nor refused", d)
			})
			d.rest()
		}
		s.locked(s.noteMissedChanges)
		s.locked(func() { leavers = s.judgeLeavers() })
		s.await(func() []string {
			readers = tally.Counts{}
			return s.unreadMessages(readers)
		})
	}
	s.locked(func() {
		s.counts.Add(leavers)
		s.counts.Add(readers)
		s.judgeOrder()
	})
	s.await(func() []string { return nil })
}

// The functions below need mu.

// judgeOrder compares the orders of the accepted messages with the order in which they were written.
func (s *simulation) judgeOrder() {
	type lane struct {
		from *simDevice
		to   client.Conversation
	}
	last := map[lane]*simMessage{}
	for _, m := range s.messages {
		if m.order == 0 {
			continue
		}
		// An old copy of a store may bring back a message that has failed since.
		l := lane{m.from, m.conversation()}
		if before := last[l]; before != nil && !s.counts.Passes(checkOrder, before.order < m.order,
			tally.If(m.from.forgot(m.queued, m.accepted), senderLostIt)) {
			s.fault("promise 4: %s has passed %s", m, before)
		}
		last[l] = m
	}
}

// noteMissedChanges runs when all surviving devices have come to rest.
func (s *simulation) noteMissedChanges() {
	for _, m := range s.messages {
		for d, c := range m.copies {
			if m.change != "" && c.read == 0 && !c.forgotten && c.arrived < d.rested {
				c.missed = true
			}
		}
	}
}

func (s *simulation) unreadMessages(counts tally.Counts) (list []string) {
	for _, m := range s.messages {
		if m.order == 0 {
			continue
		}
		if counts.Passes(checkJudged, true, tally.If(m.isMoot(), "it was deleted")); m.isMoot() {
			continue
		}
		var faults []string
		for _, u := range s.users {
			if !s.isFor(m, u) {
				continue
			}
			if u != m.from.user {
				faults = append(faults, s.judgeSender(counts, m, u)...)
			}
			for _, d := range s.devicesOf(u) {
				faults = append(faults, s.judgeReader(counts, m, d)...)
			}
		}
		if m.group != nil && s.isFor(m, s.bot) && !counts.Passes(checkBot, m.from.warned(m, s.bot), tally.If(!s.keeps(m), senderLostIt)) {
			faults = append(faults, fmt.Sprintf("the bot cannot read it, and %s was not told", m.from))
		}
		if len(faults) > 0 {
			list = append(list, fmt.Sprintf("promise 1: %s: %s\n\t%s", m, strings.Join(faults, "; "), s.fate(m)))
		}
	}
	return list
}

// judgeSender compares what the sender's devices show with what became of a message for one user.
func (s *simulation) judgeSender(counts tally.Counts, m *simMessage, u *simUser) (faults []string) {
	var read, interrupted, failed, placeholder, repaired, confirmed bool
	for d, c := range m.copies {
		if d.user == u {
			read, interrupted = read || c.read != 0, interrupted || c.excused
			if at := m.failedAt(c); at != 0 {
				endedBeforeReport := d.gone && at > d.rested
				failed, placeholder = true, placeholder || !endedBeforeReport
				repaired, confirmed = repaired || c.read != 0, confirmed || c.read != 0 && !c.excused
			}
		}
	}

	for _, d := range s.devicesOf(m.from.user) {
		if c := m.copies[d]; d != m.from && (c == nil || c.read == 0) {
			continue // it does not have the message
		}
		// A group's receipt says nothing of those who have left or were logged out. It can also wait for
		// other members, so the sending device must hear of a placeholder without one.
		passedOver := s.leftAfter(m, u) || m.group != nil && u.loggedOutUntil > m.queued
		covered := d.delivered[m.conversation()] >= m.order
		due := covered && !passedOver || placeholder && d == m.from
		reported := d.reports[readerOf{m.id, u.name}]
		if !read && (covered || failed && d == m.from) && !counts.Passes(checkWarned, d.warned(m, u),
			tally.If(!due && covered, "the reader has left the group, or was logged out"),
			tally.If(!due, "the reader was lost before its report"),
			tally.If(interrupted, readerInterrupted),
			tally.If(d.forgot(reported, reported), "a restore took the report"), // docs/limits.md
		) {
			faults = append(faults, fmt.Sprintf("%s cannot read it, and %s was not told", u.name, d))
		}

		told := d.unreadable[readerOf{m.id, u.name}]
		if repaired && !counts.Passes(checkWarningEnds, told == 0,
			tally.If(!confirmed, readerInterrupted),
			tally.If(d.forgot(told, told), "a restore took the warning"),
			tally.If(m.confirmationUndone(u, told), "a restore took the confirmation"),
			tally.If(m.repairUndone(u), "a restore took the repair's session"),
			tally.If(m.confirmationUntrusted(u, d), "the reader was unlinked, with a key that the sender never saw"),
			tally.If(m.confirmationMissed(u, d), "the sender's device was approved after the repair"),
		) {
			faults = append(faults, fmt.Sprintf("%s has read it, and %s still shows it as unreadable", u.name, d))
		}
	}
	return faults
}

// failedAt returns when a device could not read its copy, or 0. A change has no placeholder to tell by, but
// a device shows one that it can read before it comes to rest.
func (m *simMessage) failedAt(c *simCopy) moment {
	if m.change != "" && c.missed {
		return c.arrived
	}
	return c.placeholder
}

// confirmationUndone reports whether the sending device was restored after a user had read the message,
// and before it warned. It has then lost the confirmation, and warns in error (docs/reference/encryption.md#repair).
func (m *simMessage) confirmationUndone(u *simUser, warned moment) bool {
	for d, c := range m.copies {
		if d.user == u && c.read != 0 && c.read < warned && m.from.forgot(c.read, warned) {
			return true
		}
	}
	return false
}

// repairUndone reports whether the sending device was restored while a user's device waited for its repair.
// That device then confirms in a session which the sender has lost (docs/reference/encryption.md#repair).
func (m *simMessage) repairUndone(u *simUser) bool {
	for d, c := range m.copies {
		repaired := d.user == u && c.read != 0 && m.failedAt(c) != 0
		if repaired && m.from.forgot(m.failedAt(c), c.read) {
			return true
		}
	}
	return false
}

// confirmationUntrusted reports whether every device of a user that has read the message was unlinked, with an
// account key that the sender's device never saw listed. That device keeps its warning (docs/reference/encryption.md#repair).
func (m *simMessage) confirmationUntrusted(u *simUser, sender *simDevice) bool {
	for d, c := range m.copies {
		verifiable := d.unlinked == 0 || sender.pins[pinOf{u.name, d.key}] != 0
		if d.user == u && c.read != 0 && verifiable {
			return false
		}
	}
	return true
}

// confirmationMissed reports whether a user had read the message before another device of the sender was approved.
// That device gets the warning from the sending device, but no correction (docs/reference/encryption.md#repair).
func (m *simMessage) confirmationMissed(u *simUser, sibling *simDevice) bool {
	for d, c := range m.copies {
		if sibling != m.from && d.user == u && c.read != 0 && c.read < sibling.certified {
			return true
		}
	}
	return false
}

// judgeReader says whether a surviving device lacks a message that it should show by now.
func (s *simulation) judgeReader(counts tally.Counts, m *simMessage, d *simDevice) []string {
	c := m.copies[d]
	read := c != nil && c.read != 0
	switch {
	case d == m.from:
		return nil
	case m.isOwedTo(d) && !counts.Passes(checkOwed, read):
		return unless(false, "%s has not read it, though it was approved all along", d)
	case m.toAll && !counts.Passes(checkLastWords, read, tally.If(m.missedReset(d.user), resetMissed)):
		return unless(false, "%s has not read it, though nothing is in the way", d)
	case c == nil:
		return nil
	case m.change == "" && !counts.Passes(checkShown, read || c.placeholder != 0, tally.If(c.forgotten, copyForgotten)):
		return unless(false, "%s got it, and shows nothing", d)
	case read && m.failedAt(c) == 0:
		return nil
	}

	obstacle := cmp.Or(
		tally.If(c.forgotten, copyForgotten),
		tally.If(!d.approved, "the reader is not approved"),
		tally.If(!s.keeps(m), senderLostIt),
		tally.If(!s.canResend(m, d.user), "a block or a departure came between"),
	)
	if m.resent[d.user] {
		return unless(counts.Passes(checkSendAgain, read, obstacle), "%s still has a placeholder after SendAgain", d)
	}
	passes := counts.Passes(checkRepaired, read, obstacle,
		tally.If(m.missedReset(d.user), resetMissed), tally.If(!s.sameKey(m, d.user), "it was meant for another account key"))
	return unless(passes, "%s still has a placeholder, though the sending device and the account key are there", d)
}

// isOwedTo reports whether a device must read a message without any excuse: it was approved before the message was
// written, neither device was ever restored from a copy, and no block came between.
func (m *simMessage) isOwedTo(d *simDevice) bool {
	if m.user != nil && max(m.user.blockedUntil[m.from.user], m.from.user.blockedUntil[m.user]) > m.queued {
		return false
	}
	return d.approvedDuring(m) && len(d.undone)+len(m.from.undone) == 0
}

// sameKey reports whether a user has the account key that a message was meant for. If the user had no
// approved device then, that takes a sender who remembered the key.
func (s *simulation) sameKey(m *simMessage, u *simUser) bool {
	if m.missedReset(u) {
		return false
	}
	pinned := m.from.pins[pinOf{u.name, u.key}]
	return u.keySince < m.queued && (pinned != 0 && pinned < m.queued && !m.from.forgot(pinned, pinned) ||
		slices.ContainsFunc(s.devices, func(d *simDevice) bool { return d.user == u && d.approvedDuring(m) }))
}

// missedReset reports whether a direct message was written for its recipient's earlier account key. A reset
// that changes no list of devices causes no devices_mismatch, so the sender learns of it later (docs/reference/encryption.md#repair).
func (m *simMessage) missedReset(u *simUser) bool {
	pinned := m.from.pins[pinOf{u.name, u.key}]
	knewKey := pinned != 0 && pinned < m.written && !m.from.forgot(pinned, pinned)
	return m.user == u && u.resetInPlace && !knewKey
}

// approvedDuring reports whether the directory listed the device as approved all the while that a message was being sent.
func (d *simDevice) approvedDuring(m *simMessage) bool {
	return d.certified != 0 && d.certified < m.queued && (d.unlinking == 0 || m.accepted < d.unlinking)
}

// keeps reports whether the sending device has survived, and no restore has made it forget the message.
func (s *simulation) keeps(m *simMessage) bool {
	return !m.from.gone && !m.from.forgot(m.queued, m.accepted)
}

// canResend reports whether the sending device still has the message, and may give it to a user.
func (s *simulation) canResend(m *simMessage, u *simUser) bool {
	if !s.keeps(m) {
		return false
	}
	if m.group == nil { // a block ends the direct conversation, with its repairs
		return max(u.blockedUntil[m.from.user], m.from.user.blockedUntil[u]) < m.queued
	}
	return !s.leftAfter(m, u) && !s.leftAfter(m, m.from.user)
}

func (s *simulation) leftAfter(m *simMessage, u *simUser) bool {
	return m.group != nil && len(s.changesOf(m.group, u, math.MaxUint64)) > len(s.changesOf(m.group, u, m.order))
}

// isFor reports whether a message is for a user's devices. The sender's own count too.
func (s *simulation) isFor(m *simMessage, u *simUser) bool {
	if m.group == nil {
		return m.user != s.bot && (u == m.user || u == m.from.user)
	}
	return len(s.changesOf(m.group, u, m.order))%2 == 1
}

// changesOf returns the orders below a limit at which a user joined and left a group, in turn.
func (s *simulation) changesOf(g *simGroup, u *simUser, below uint64) []uint64 {
	return those(slices.Sorted(maps.Keys(s.changes[g.id])), func(order uint64) bool {
		change := s.changes[g.id][order]
		return order < below && (slices.Contains(change.added, u.name) || slices.Contains(change.removed, u.name))
	})
}

// judgeLeavers checks the session of each group message against the devices that had left before it.
// Only what the server accepted counts: a sender learns of a change from the refusal of an attempt.
func (s *simulation) judgeLeavers() tally.Counts {
	counts := tally.Counts{}
	for _, m := range s.messages {
		if m.group == nil || m.key.chain == "" {
			continue
		}
		for _, d := range s.devices {
			held := s.heldSince(d, m.key.chain)
			if d.unlinked != 0 && d.unlinked < s.used[m.key].at && !counts.Passes(checkUnlinked, held == 0) {
				s.fault("promise 3: %s uses a sender key of %s, which was unlinked at %.3f", m, d, d.unlinked.Seconds())
			}
			// A user who comes back may get the key then, from its current index on.
			changes, joins := len(s.changesOf(m.group, d.user, m.order)), m.group.joins[d.user]
			cameBack := len(joins) > changes/2 && held >= joins[changes/2]
			if changes%2 == 0 && !counts.Passes(checkNonMember, held == 0, tally.If(cameBack, "the user got the key on joining later")) {
				s.fault("promise 3: %s uses a sender key of %s, whose user is not a member", m, d)
			}
		}
	}
	return counts
}

// heldSince returns when a device got a sender key. It also counts a key that the device's mailbox
// must hold, because the key was used while the device was approved and in the group.
func (s *simulation) heldSince(d *simDevice, session string) moment {
	if at := d.holds[session]; at != 0 {
		return at
	}
	for _, m := range s.messages {
		if m.key.chain == session && (m.from == d || d.approvedDuring(m) && s.isFor(m, d.user)) {
			return m.accepted
		}
	}
	return 0
}

// fate says what each device did with a message.
func (s *simulation) fate(m *simMessage) string {
	text := fmt.Sprintf("order %d, queued %.3f, accepted %.3f", m.order, m.queued.Seconds(), m.accepted.Seconds())
	for _, d := range s.devices {
		if c := m.copies[d]; c != nil {
			text += fmt.Sprintf("; %s arrived %.3f", d, c.arrived.Seconds())
			for _, detail := range [][]string{
				unless(c.placeholder == 0, "placeholder %.3f", c.placeholder.Seconds()), unless(c.read == 0, "read %.3f", c.read.Seconds()),
				unless(!c.forgotten, "forgotten"), unless(!c.excused, "excused"),
			} {
				text = strings.Join(append([]string{text}, detail...), " ")
			}
		}
	}
	return text
}
