package sim

import (
	"fmt"
	"slices"
	"time"

	"github.com/rookery-im/rookery/actors/actor"
	"github.com/rookery-im/rookery/actors/group"
	"github.com/rookery-im/rookery/actors/user"
	"github.com/rookery-im/rookery/actors/user/pushtoken"
	"github.com/rookery-im/rookery/e2e/history"
	"github.com/rookery-im/rookery/internal/domain/fault"
	"github.com/rookery-im/rookery/internal/domain/feature"
	"github.com/rookery-im/rookery/internal/domain/limits"
	"github.com/rookery-im/rookery/internal/testing/tally"
	clientpb "github.com/rookery-im/rookery/proto/rookery/client/v1"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

func newestLevel() feature.Level { return feature.Newest }

// level is the feature level that a node's actors know of. In every fourth run it rises under
// traffic, on one node after another.
func (n *node) level() feature.Level {
	if w := n.world; w.seed%4 == 2 && w.theme != brokenLink && w.theme != leadersChange && w.now < w.shape.chaos/2+micros(n.number)*second {
		return feature.Newest - 1
	}
	return feature.Newest
}

// idleTime is when actors hibernate. At the shortest, most inputs and faults find them hibernated.
func (w *world) idleTime() time.Duration {
	if w.census != nil {
		return time.Hour
	}
	return [...]time.Duration{3 * time.Second, 20 * time.Millisecond, 300 * time.Millisecond}[w.seed%3]
}

// kinds returns the actor kinds, with the limits of this run.
func (n *node) kinds() actor.Kinds {
	w := n.world
	timeToLive := n.timeToLive()
	users := func() user.Settings {
		s := user.DefaultSettings()
		s.MailboxEntries, s.TimeToLive = w.shape.mailbox, timeToLive()
		return s
	}
	groups := func() *group.Settings {
		return &group.Settings{TimeToLive: timeToLive(), Members: limits.GroupMembers, DeliveriesPerSecond: w.shape.deliveries}
	}
	kinds := append(group.Kinds(group.Settings{ShardOf: w.shardOf, Current: groups}), user.LiveKind(users))
	if w.crowd != nil {
		kinds = append(kinds, pushtoken.Kind())
	}
	if w.bugs != nil {
		w.bugs.plantIn(kinds)
	}
	return kinds
}

// chat is a group of users, as opposed to a Raft group. Its owner stays, and adds and
// removes the others one at a time, with the requests that the REST API makes.
type chat struct {
	world    *world
	id       string
	owner    string
	others   []string
	member   map[string]bool // as last confirmed
	changing bool
	// burst, if set, is how long the group is in use at a time. It then rests for twice as
	// long, so that it hibernates, and no further message makes up for a stalled one.
	burst micros
}

// createChats creates one busy group and one or two that are used in bursts.
func (w *world) createChats(users []string) bool {
	for i := range 2 + w.random.IntN(2) {
		c := &chat{world: w, id: fmt.Sprintf("g_%d", w.random.IntN(100)*10+i), owner: users[i], member: map[string]bool{}}
		c.others = slices.Delete(slices.Clone(users), i, i+1)
		if i > 0 {
			c.burst = w.between(second, 3*second)
		}
		create := &nodepb.CreateGroup{Settings: &storepb.GroupSettings{Name: c.id}}
		for _, name := range users {
			if name != c.owner && w.chance(3) {
				continue
			}
			if !w.ask(c.reserve(name)) {
				return false
			}
			c.member[name] = true
			if name != c.owner {
				create.Members = append(create.Members, &storepb.GroupMember{User: name, Account: w.accounts[name]})
			}
		}
		if !w.ask(c.request(c.owner, &nodepb.GroupRequest{Body: &nodepb.GroupRequest_Create{Create: create}})) {
			return false
		}
		w.chats = append(w.chats, c)
	}
	return true
}

func (c *chat) reserve(name string) *nodepb.Ask {
	return &nodepb.Ask{User: name, Asker: c.owner, Device: 1, Body: &nodepb.Ask_ReserveGroup{ReserveGroup: &nodepb.ReserveGroup{Group: c.id}}}
}

func (c *chat) request(asker string, r *nodepb.GroupRequest) *nodepb.Ask {
	r.Account = c.world.accounts[asker]
	return &nodepb.Ask{User: c.id, Asker: asker, Device: 1, Body: &nodepb.Ask_Group{Group: r}}
}

func (c *chat) inUse() bool { return c.burst == 0 || c.world.now/c.burst%3 == 0 }

// changeLater adds or removes a member after a pause, again and again until the faults end.
func (c *chat) changeLater() {
	w := c.world
	w.after(w.between(millisecond, 1500*millisecond), func() {
		switch {
		case w.healed:
		case c.inUse():
			c.change(c.others[w.random.IntN(len(c.others))])
		default:
			c.changeLater()
		}
	})
}

// change adds a user who is no member. A member leaves or is removed.
func (c *chat) change(name string) {
	w, adding, by := c.world, !c.member[name], history.Device{User: c.owner, N: 1}
	if !adding && w.chance(3) {
		by.User = name
	}
	c.changing = true
	w.see(history.ChangingMember{Device: by, Group: c.id})
	done := func(a *nodepb.Answer) {
		// A member who has left is refused when it repeats the request.
		if a.GetDone() == nil && (by.User != name || fault.Code(a.GetFault().GetCode()) != fault.PermissionDenied) {
			w.fault("%s changes member %s of %s: %v", by, name, c.id, a)
		}
		c.member[name], c.changing = adding, false
		w.stats.changes++
		w.see(history.ChangedMember{Device: by, Group: c.id, User: name, Member: adding})
		c.changeLater()
	}
	if !adding {
		w.call(c.request(by.User, &nodepb.GroupRequest{Body: &nodepb.GroupRequest_RemoveMember{RemoveMember: &nodepb.RemoveMember{User: name}}}), done)
		return
	}
	w.call(c.reserve(name), func(a *nodepb.Answer) {
		add := &nodepb.SetMember{User: name, Account: a.GetReserved().GetAccount()}
		w.call(c.request(by.User, &nodepb.GroupRequest{Body: &nodepb.GroupRequest_SetMember{SetMember: add}}), done)
	})
}

// pickChat returns a group for a user to send to, or "". Now and then it is one of which
// the user is no member.
func (w *world) pickChat(name string) string {
	if c := w.chats[w.random.IntN(len(w.chats))]; c.inUse() && (c.member[name] || w.chance(4)) {
		return c.id
	}
	return ""
}

// planAbsences keeps some users offline for long enough that their actors hibernate, and
// some single devices, for which entries pile up in the mailbox.
func (w *world) planAbsences() {
	for range 1 + w.random.IntN(3) {
		who, alone := w.devices[w.random.IntN(len(w.devices))].me, w.chance(3)
		if w.chance(2) {
			who.User = lurker
		}
		from := w.now + w.between(0, w.shape.chaos)
		to := from + w.between(second, 8*second)
		w.at(from, func() {
			for _, d := range w.devices {
				if !w.healed && (d.me == who || !alone && d.me.User == who.User) {
					d.away = max(d.away, to)
					d.hangUp("it goes offline")
				}
			}
		})
	}
}

// awaitFanout waits until every member has its groups' entries. Nobody sends or reconnects
// meanwhile, since either would make up for a fan-out that has stalled.
func (w *world) awaitFanout() {
	w.until(30*second, func() bool { return !slices.ContainsFunc(w.chats, func(c *chat) bool { return c.changing }) })
	// A session notices a lost push only by the next one.
	lostPush := tally.If(w.stats.gaps > 0, "the run lost a push")
	if w.judge.Counts().Passes(fanOutEnds, len(w.judge.Undelivered()) == 0, lostPush) {
		return
	}
	for end := w.now + 60*second; len(w.faults) == 0; w.until(250*millisecond, nil) {
		missing := w.judge.Undelivered()
		if len(missing) == 0 {
			return
		}
		if w.now > end {
			w.fault("fan-out has stalled: %w", missing[0])
		}
	}
}

// groupEvent converts a frame for the checker.
func (d *device) groupEvent(m *clientpb.GroupEvent) history.GroupEvent {
	e := history.GroupEvent{Device: d.me, Conn: d.conns, Seq: m.GetSeq(), Group: m.GetGroup(), Order: m.GetOrder(), Time: m.GetTime(), Change: history.Updated}
	switch c := m.GetChange().(type) {
	case *clientpb.GroupEvent_Created_:
		e.Change = history.Added
		for _, member := range c.Created.GetMembers() {
			e.Users = append(e.Users, member.GetUser())
		}
	case *clientpb.GroupEvent_Added_:
		e.Change, e.Users = history.Added, c.Added.GetUsers()
	case *clientpb.GroupEvent_Removed_:
		e.Change, e.Users = history.Removed, c.Removed.GetUsers()
	case *clientpb.GroupEvent_Deleted_:
		e.Change = history.Deleted
	}
	return e
}
