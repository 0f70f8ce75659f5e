package client_test

import (
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"
)

// The simulation checks three promises:
//
//  1. A message or a change becomes readable, or its sender is told: unreadMessages, and showMessage.
//  2. No plaintext of an encrypted conversation reaches the server: wrote, and requested.
//  3. Whoever has left cannot read on, and no message key is used twice: judgeLeavers, and encrypted.

// judge waits until all devices are at rest, and the promises hold.
func (s *simulation) judge() {
	s.t.Helper()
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
		s.locked(s.judgeLeavers)
		s.await(s.unreadMessages)
	}
}

// The functions below need mu.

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

func (s *simulation) unreadMessages() (list []string) {
	for _, m := range s.messages {
		if m.order == 0 || m.isMoot() {
			continue
		}
		var faults []string
		for _, u := range s.users {
			if !s.isFor(m, u) {
				continue
			}
			if u != m.from.user {
				faults = append(faults, s.judgeSender(m, u)...)
			}
			for _, d := range s.devicesOf(u) {
				faults = append(faults, s.judgeReader(m, d)...)
			}
		}
		if m.group != nil && s.isFor(m, s.bot) && s.keeps(m) && !m.from.warned(m, s.bot) {
			faults = append(faults, fmt.Sprintf("the bot cannot read it, and %s was not told", m.from))
		}
		if len(faults) > 0 {
			list = append(list, fmt.Sprintf("promise 1: %s: %s\n\t%s", m, strings.Join(faults, "; "), s.fate(m)))
		}
	}
	return list
}

// judgeSender compares what the sender's devices show with what became of a message for one user.
func (s *simulation) judgeSender(m *simMessage, u *simUser) (faults []string) {
	var read, excused, placeholder, replaced bool
	for d, c := range m.copies {
		if d.user == u {
			read, excused = read || c.read != 0, excused || c.excused || !d.answers(m)
			failed := m.failedAt(c)
			endedBeforeReport := d.gone && failed > d.rested
			placeholder = placeholder || failed != 0 && !endedBeforeReport
			replaced = replaced || failed != 0 && c.read != 0 && !c.excused
		}
	}
	for _, d := range s.devicesOf(m.from.user) {
		if c := m.copies[d]; d != m.from && (c == nil || c.read == 0) {
			continue // it does not have the message
		}
		// A group's receipt says nothing of those who have left or were logged out. It can also wait for
		// other members, so the sending device must hear of a placeholder without one.
		passedOver := s.leftAfter(m, u) || m.group != nil && u.loggedOutUntil > m.queued
		due := d.delivered[m.conversation()] >= m.order && !passedOver || placeholder && d == m.from
		reported := d.reports[readerOf{m.id, u.name}]
		reportUndone := d.forgot(reported, reported) // docs/limits.md
		if !read && !excused && due && !reportUndone && !d.warned(m, u) {
			faults = append(faults, fmt.Sprintf("%s cannot read it, and %s was not told", u.name, d))
		}
		told := d.unreadable[readerOf{m.id, u.name}]
		if replaced && told != 0 && !d.forgot(told, told) && !m.confirmationUndone(u, told) && !m.confirmationUntrusted(u, d) {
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
// and before it warned. It has then lost the confirmation, and warns in error (docs/limits.md).
func (m *simMessage) confirmationUndone(u *simUser, warned moment) bool {
	for d, c := range m.copies {
		if d.user == u && c.read != 0 && c.read < warned && m.from.forgot(c.read, warned) {
			return true
		}
	}
	return false
}

// confirmationUntrusted reports whether every device of a user that has read the message was unlinked, with an
// account key that the sender's device never saw listed. That device keeps its warning (docs/limits.md).
func (m *simMessage) confirmationUntrusted(u *simUser, sender *simDevice) bool {
	for d, c := range m.copies {
		verifiable := d.unlinked == 0 || sender.pins[pinOf{u.name, d.key}] != 0
		if d.user == u && c.read != 0 && verifiable {
			return false
		}
	}
	return true
}

// judgeReader says whether a surviving device lacks a message that it should show by now.
func (s *simulation) judgeReader(m *simMessage, d *simDevice) []string {
	switch c := m.copies[d]; {
	case d == m.from || c != nil && c.read != 0:
		return nil
	case m.toAll && !m.missedReset(d.user):
		return unless(false, "%s has not read it, though nothing is in the way", d)
	case c == nil || c.forgotten || !d.answers(m):
		return nil
	case c.placeholder == 0 && m.change == "":
		return unless(false, "%s got it, and shows nothing", d)
	case !d.approved || !s.canResend(m, d.user):
		return nil
	case m.resent[d.user]:
		return unless(false, "%s still has a placeholder after SendAgain", d)
	}
	return unless(!s.sameKey(m, d.user), "%s still has a placeholder, though the sending device and the account key are there", d)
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
// that changes no list of devices causes no devices_mismatch, so the sender learns of it later (docs/limits.md).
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
func (s *simulation) judgeLeavers() {
	for _, m := range s.messages {
		if m.group == nil || m.key.chain == "" {
			continue
		}
		for _, d := range s.devices {
			held := s.heldSince(d, m.key.chain)
			if held == 0 {
				continue
			}
			if d.unlinked != 0 && d.unlinked < s.used[m.key].at {
				s.fault("promise 3: %s uses a sender key of %s, which was unlinked at %.3f", m, d, d.unlinked.Seconds())
			}
			// A user who comes back may get the key then, from its current index on.
			changes, joins := len(s.changesOf(m.group, d.user, m.order)), m.group.joins[d.user]
			if changes%2 == 0 && (len(joins) == changes/2 || held < joins[changes/2]) {
				s.fault("promise 3: %s uses a sender key of %s, whose user is not a member", m, d)
			}
		}
	}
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
