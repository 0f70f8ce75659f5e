package channel

import (
	"maps"
	"slices"

	"google.golang.org/protobuf/proto"

	"github.com/rookery-im/rookery/actors/actor"
	"github.com/rookery-im/rookery/actors/group/core"
	"github.com/rookery-im/rookery/internal/invariant"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// KeptWrites is the number of written rows in memory from which they are compared with the store.
const KeptWrites = 256

// subscribers has the members' rows that the next step may need. A nil row stands for a user who is
// not a member.
type subscribers struct {
	counters *storepb.ChannelRow
	loaded   map[string]*storepb.GroupMemberRow // for the next step
	written  map[string]writtenMember           // the store may lack these
}

type writtenMember struct {
	row    *storepb.GroupMemberRow
	change uint64 // ChannelRow.changes after the write
}

func newSubscribers() subscribers {
	return subscribers{
		counters: &storepb.ChannelRow{},
		loaded:   map[string]*storepb.GroupMemberRow{},
		written:  map[string]writtenMember{},
	}
}

// readCounters returns the counters as the store has them. They tell which written rows it has.
func readCounters(rows actor.Rows) (*storepb.ChannelRow, error) {
	return core.Get[storepb.ChannelRow](rows, core.ChannelRow, nil)
}

func (s *subscribers) saveCounters(o *core.Output) { o.Put(core.ChannelRow, "", s.counters) }

func (s *subscribers) load(rows actor.Rows, users []string) error {
	for _, user := range users {
		if _, ok := s.written[user]; ok || user == "" {
			continue
		}
		row, err := core.Get[storepb.GroupMemberRow](rows, core.MemberRow, []byte(user))
		if err != nil {
			return err
		}
		s.loaded[user] = row
	}
	return nil
}

// forgetStored drops the written rows that the store has by now.
func (s *subscribers) forgetStored(rows actor.Rows) error {
	stored, err := readCounters(rows)
	maps.DeleteFunc(s.written, func(_ string, w writtenMember) bool { return w.change <= stored.GetChanges() })
	return err
}

// write stores a member's row, or deletes it if row is nil. The caller saves the counters.
func (s *subscribers) write(o *core.Output, user string, row *storepb.GroupMemberRow) {
	s.counters.Changes++
	s.written[user] = writtenMember{row, s.counters.GetChanges()}
	if row == nil {
		o.Put(core.MemberRow, user, nil) // a nil row would be a message that is not nil
	} else {
		o.Put(core.MemberRow, user, row)
	}
}

// Member returns the member with this name, or nil. Prepare must have been given the name.
func (c *Channel) Member(user string) *storepb.GroupMemberRow {
	if w, ok := c.subscribers.written[user]; ok {
		return w.row
	}
	row, ok := c.subscribers.loaded[user]
	invariant.Check(ok || user == "", "group: the row of a channel's member was not read")
	return row
}

// Size is the number of members.
func (c *Channel) Size() int { return int(c.subscribers.counters.GetMembers()) }

// Put stores a member's row that has changed.
func (c *Channel) Put(o *core.Output, m *storepb.GroupMemberRow) {
	c.write(o, m)
	c.subscribers.saveCounters(o)
}

func (c *Channel) write(o *core.Output, m *storepb.GroupMemberRow) {
	who := m.GetMember()
	c.subscribers.write(o, who.GetUser(), m)
	c.listAdmin(o, who.GetUser(), who.GetRole() == storepb.GroupMember_ADMIN)
}

// Subscribe adds members, who may read from the next entry on.
func (c *Channel) Subscribe(o *core.Output, by string, members ...*storepb.GroupMember) {
	for _, m := range members {
		c.subscribers.counters.Members++
		c.write(o, &storepb.GroupMemberRow{Member: m, Joined: c.log.Last + 1})
		c.Notify(o, by, storepb.GroupEvent_ADDED, m)
	}
	c.subscribers.saveCounters(o)
}

// Unsubscribe deletes a member's row. TellLeaver and AnnounceLeaver must follow in the same step.
func (c *Channel) Unsubscribe(o *core.Output, user string) {
	s := &c.subscribers
	s.counters.Members--
	s.counters.Removals++
	s.write(o, user, nil)
	s.saveCounters(o)
	c.listAdmin(o, user, false)
}

// TellLeaver makes a member a former subscriber, and tells it so.
func (c *Channel) TellLeaver(o *core.Output, by string, m *storepb.GroupMemberRow) {
	c.addFormer(o, m)
	c.repeatRemovals(o, m)
	c.Notify(o, by, storepb.GroupEvent_REMOVED, m.GetMember())
}

// listAdmin keeps the list of admins, from which the owner's successor is taken.
func (c *Channel) listAdmin(o *core.Output, user string, admin bool) {
	switch i := slices.Index(c.row.GetAdmins(), user); {
	case admin && i < 0:
		c.row.Admins = append(c.row.Admins, user)
	case !admin && i >= 0:
		c.row.Admins = slices.Delete(c.row.Admins, i, i+1)
	default:
		return
	}
	o.Put(core.GroupRow, "", c.row)
}

// Notify tells one member of a change that concerns it. Such a change takes no order, and
// no other member hears of it.
func (c *Channel) Notify(o *core.Output, by string, change storepb.GroupEvent_Change, m *storepb.GroupMember) {
	event := &storepb.GroupEvent{
		Group: o.ID, Channel: true, Time: c.log.NextTime(o.Ctx.Now, 0),
		By: by, Change: change, Members: []*storepb.GroupMember{m},
	}
	o.Effect(actor.Relay{Step: &storepb.Step{To: m.GetUser(), Body: &storepb.Step_ChannelChange{ChannelChange: event}}})
}

// scanMembers visits the stored members whose names follow after.
func scanMembers(rows actor.Rows, after string, visit func(*storepb.GroupMemberRow) error) error {
	return core.Scan(rows, core.MemberRow, nil, []byte(after+"\x00"), func(_ []byte, m *storepb.GroupMemberRow) error {
		return visit(m)
	})
}

// MembersQuery lists a page of a channel's members.
type MembersQuery struct {
	Request uint64
	List    *nodepb.ListMembers
}

// Run implements actor.Query.
func (q MembersQuery) Run(rows actor.Rows) (proto.Message, error) {
	list := &nodepb.GroupMembers{End: true}
	err := scanMembers(rows, q.List.GetAfter(), func(m *storepb.GroupMemberRow) error {
		if len(list.Members) >= int(q.List.GetLimit()) {
			list.End = false
			return actor.SkipRest
		}
		list.Members = append(list.Members, m.GetMember())
		return nil
	})
	return &nodepb.Answer{Request: q.Request, Body: &nodepb.Answer_GroupMembers{GroupMembers: list}}, err
}
