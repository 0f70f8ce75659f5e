package user

import (
	"fmt"
	"slices"

	"github.com/rookery-im/rookery/actors/actor"
	"github.com/rookery-im/rookery/actors/group"
	"github.com/rookery-im/rookery/actors/ranges"
	"github.com/rookery-im/rookery/internal/feature"
	"github.com/rookery-im/rookery/internal/limits"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// groupInbox brings the entries of the user's groups into the mailbox, as references to
// the groups' branches in this shard.
//
// A group is a conversation like any other, so acks, expiry and watermarks work as for
// direct messages. Its lastOrder is the user's cursor in the group's log. That needs no
// row: it is the highest stored reference, or else the delivered watermark, or the highest
// reference that was dropped above it.
//
// Entries are added only for a user who is connected, is asking for them or has a push target, and only
// while the mailbox has space or can make it (see groupCapacity). Otherwise they wait in the branch.
type groupInbox struct {
	refs int // references in the mailbox; they have a quota of their own

	// behind lists the groups whose branch may have entries that the mailbox lacks. It is
	// complete once synced is set, because an active user gets every Push.
	behind []string
	synced bool

	changed []*conv // in this step; their watermarks are written at its end
}

// groupConv is the part of a conv that only a group has.
type groupConv struct {
	refs  []uint64 // orders of the references in the mailbox, ascending
	dirty bool     // the watermark has changed in this step
	wake  bool     // as in the stored watermark
}

func (s *State) markBehind(id string) {
	if !slices.Contains(s.groups.behind, id) {
		s.groups.behind = append(s.groups.behind, id)
	}
}

// syncGroups marks every group as behind, once for each activation.
func (s *State) syncGroups() {
	if s.groups.synced {
		return
	}
	s.groups.synced = true
	s.groups.behind = append(s.groups.behind, s.rowKeys(membershipRow)...)
	slices.Sort(s.groups.behind)
	s.groups.behind = slices.Compact(s.groups.behind)
}

// groupSpace is how many more references the mailbox takes. Unacked ones that predate the
// newest device have a second quota: that device cannot ack them, and the others may be lost.
func (s *State) groupSpace() int {
	quota := s.settings.MailboxEntries
	if len(s.devices) < 2 || quota-s.groups.refs >= limits.GroupCatchUp { // no step needs more
		return quota - s.groups.refs
	}
	var start uint64
	for _, d := range s.devices {
		start = max(start, d.start)
	}
	earlier := 0
	for i := 0; i < len(s.index) && s.index[i].seq <= start && earlier < quota; i++ {
		if it := &s.index[i]; it.group && !it.acked {
			earlier++
		}
	}
	return quota - s.groups.refs + earlier
}

func (s *State) listening() bool { return len(s.parked) > 0 || s.online() || s.hasTargets() }

// catchingUp reports whether a tick should go on adding entries.
func (s *State) catchingUp() bool {
	return len(s.groups.behind) > 0 && s.listening() && s.groupCapacity(1) > 0
}

// takesPush reports whether a Push continues the mailbox, so that the branch need not be read.
func (s *State) takesPush(m group.Push) bool {
	return s.listening() && s.groupCapacity(len(m.Entries)) == len(m.Entries) && m.Entries[0].GetSeq() <= s.conv(m.Group).lastOrder+1 && s.isMember(m.Group)
}

// dueGroups notes which groups an input shows to be behind. It returns those whose entries the
// user can use now.
func (s *State) dueGroups(in actor.Input) []string {
	wanted := false
	switch m := in.(type) {
	case *nodepb.Attach:
		wanted = true
	case *nodepb.Ask:
		wanted = m.GetList() != nil || m.GetLinkDevice() != nil // what waits now is not for a new device
		wanted = wanted || s.setsFirstTarget(m)                 // nor is it notified
	case group.Wake:
		s.markBehind(m.Group)
	case group.Push:
		if !s.takesPush(m) {
			s.markBehind(m.Group)
		}
	case actor.Relayed:
		if change := m.Step.GetMembershipChange(); change != nil {
			s.markBehind(change.GetGroup())
			return []string{change.GetGroup()}
		}
	}
	if wanted {
		s.syncGroups()
	}
	if len(s.groups.behind) == 0 || !wanted && !s.catchingUp() {
		return nil
	}
	return s.groups.behind
}

// catchUp adds the entries that wait in the branches of groups.
func (t *stepper) catchUp(ids []string) {
	if len(ids) == 0 || !t.rows.readable() {
		return
	}
	budget := group.Budget{Entries: t.groupCapacity(limits.GroupCatchUp), Bytes: limits.GroupCatchUpSize}
	caughtUp := map[string]bool{}
	for _, id := range ids {
		c, branch := t.conv(id), t.rows.store.Local(group.BranchID(id))
		if branch == nil || t.rows.err != nil {
			return
		}
		var backlog group.Backlog
		if t.exists() {
			var err error
			if backlog, err = group.ReadBacklog(branch, t.id, t.account.GetCreated(), c.lastOrder, &budget); err != nil {
				t.rows.err = fmt.Errorf("user: read group %s: %w", id, err)
				return
			}
		}
		caughtUp[id] = !backlog.More
		t.addGroupEntries(c, backlog.Entries)
		if backlog.UpTo > c.lastOrder || len(backlog.Missed) > 0 {
			c.lastOrder, c.undelivered = max(c.lastOrder, backlog.UpTo), ranges.Union(c.undelivered, backlog.Missed)
			t.groupChanged(c)
		}
		t.endMembership(c)
	}
	t.groups.behind = slices.DeleteFunc(t.groups.behind, func(id string) bool { return caughtUp[id] })
}

func (t *stepper) takePush(m group.Push) {
	if c := t.conv(m.Group); c.group.wake && !t.hasTargets() {
		t.groupChanged(c) // so that the branch stops activating the user
	}
	if t.takesPush(m) {
		t.addGroupEntries(t.conv(m.Group), m.Entries)
	} else if m.Entries[len(m.Entries)-1].GetSeq() > t.conv(m.Group).lastOrder && t.isMember(m.Group) {
		t.markBehind(m.Group)
	}
}

// addGroupEntries adds the entries after the cursor.
func (t *stepper) addGroupEntries(c *conv, entries []*storepb.Entry) {
	for _, e := range entries {
		if e.GetSeq() <= c.lastOrder {
			continue
		}
		c.lastOrder = e.GetSeq()
		m := e.GetMessage()
		ref := &storepb.GroupRef{Group: c.peer, Order: e.GetSeq(), Size: uint32(e.SizeVT()), Receipted: m != nil && m.GetFrom() != t.id}
		ref.EncryptedAt = t.encryptedAt(m)
		var skip uint32
		if m.GetFrom() == t.id {
			skip = m.GetDevice()
		}
		counts := group.Counts(e, t.id) || t.ctx.Level < feature.Jobs && ref.GetReceipted()
		if !counts {
			t.uncountEntry(c, e)
		}
		switch {
		case e.GetExpires() <= t.ctx.Expiry:
			if ref.GetReceipted() {
				c.lose(e.GetSeq())
			}
		case len(t.devices) == 1 && t.devices[0].number() == skip: // no device would ack it
		default:
			t.nextTimeSeen(max(m.GetTime(), e.GetGroupEvent().GetTime()))
			entry := &storepb.Entry{Skip: skip, Expires: e.GetExpires(), Body: &storepb.Entry_GroupRef{GroupRef: ref}}
			t.markEntry(entry, m, m.GetPush())
			t.appendRef(entry, e)
			c.group.refs = append(c.group.refs, e.GetSeq())
			if ref.GetReceipted() {
				c.open = append(c.open, e.GetSeq())
			}
			if counts {
				continue // the watermark waits for its ack
			}
		}
		t.groupChanged(c)
	}
}

// resolve returns a mailbox entry with the content of the log entry that it refers to.
func resolve(ref, content *storepb.Entry) *storepb.Entry {
	return &storepb.Entry{Seq: ref.GetSeq(), Skip: ref.GetSkip(), Expires: ref.GetExpires(), Body: content.GetBody()}
}

// forgetRef notes that a reference has left the mailbox.
func (t *stepper) forgetRef(it item) {
	c := t.conv(it.peer)
	if i, ok := slices.BinarySearch(c.group.refs, it.order); ok {
		c.group.refs = slices.Delete(c.group.refs, i, i+1)
	}
	t.groupChanged(c)
}

func (t *stepper) groupChanged(c *conv) {
	if !c.group.dirty {
		c.group.dirty = true
		t.groups.changed = append(t.groups.changed, c)
	}
}

// groupWatermark completes a group's watermark row, and tells the branch of it.
func (t *stepper) groupWatermark(c *conv, w *storepb.Watermark) {
	c.advance()
	c.group.dirty, c.group.wake = false, t.hasTargets()
	w.Delivered, w.Done, w.Wake = c.delivered, c.lastOrder, c.group.wake
	if len(c.group.refs) > 0 {
		w.Done = c.group.refs[0] - 1
	}
	report := &storepb.Watermark{Delivered: w.GetDelivered(), Read: w.GetRead(), Undelivered: w.GetUndelivered(), Done: w.GetDone(), Wake: w.GetWake()}
	t.effect(actor.Notify{To: group.BranchID(c.peer), Input: group.Progress{User: t.id, Watermark: report}})
}

// saveGroups writes the watermarks that the step has changed and not written.
func (t *stepper) saveGroups() {
	for _, c := range t.groups.changed {
		if c.group.dirty {
			t.progress(nil, nil, c.peer)
		}
	}
	t.groups.changed = t.groups.changed[:0]
}
