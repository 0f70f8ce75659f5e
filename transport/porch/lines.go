package porch

import (
	"container/list"
	"net/netip"
	"time"

	"github.com/rookery-im/rookery/internal/address"
)

// caller is a connection on the porch.
type caller struct {
	fd    int
	peer  netip.Addr
	came  time.Time
	looks int // at what it has said

	line  *line         // nil while it is mute
	place *list.Element // in that, or among the mute
}

// line is those of one network who wait for their turn. It outlasts the last of them who
// comes in until its next turn, so that to come one at a time is no way ahead (the new and
// old flows of FQ-CoDel, RFC 8290, 4.2).
type line struct {
	network netip.Prefix
	callers list.List     // of *caller
	turn    *list.Element // in lines.turns
	fresh   *list.Element // in lines.fresh, until one of it has come in
}

// lines is the pure half: who waits, who is next, who has to go.
type lines struct {
	mute    list.List // of *caller, as they came
	turns   list.List // of *line; the front is next
	fresh   list.List // of *line, none empty
	of      map[netip.Prefix]*line
	longest *line // when it last grew; nil where it has ended
	waiting int   // in all lines
}

func (ls *lines) len() int { return ls.mute.Len() + ls.waiting }

func (ls *lines) arrive(c *caller) { c.place = ls.mute.PushBack(c) }

// join has one who was mute stand in the line of a client's network.
func (ls *lines) join(c *caller, client netip.Addr) {
	ls.mute.Remove(c.place)
	network := address.Network(client)
	l := ls.of[network]
	if l == nil {
		l = &line{network: network}
		l.turn, l.fresh = ls.turns.PushBack(l), ls.fresh.PushBack(l)
		ls.of[l.network] = l
	}
	c.line, c.place = l, l.callers.PushBack(c)
	ls.waiting++
	if ls.longest == nil || l.callers.Len() > ls.longest.callers.Len() {
		ls.longest = l
	}
}

// leave without coming in.
func (ls *lines) leave(c *caller) {
	if c.line == nil {
		ls.mute.Remove(c.place)
		return
	}
	ls.waiting--
	if c.line.callers.Remove(c.place); c.line.callers.Len() == 0 && c.line.fresh != nil {
		ls.end(c.line)
	}
}

// next takes out who may come in now; nil where nobody.
func (ls *lines) next(admit func(Turn) bool) *caller {
	var l *line
	switch {
	case ls.waiting > 0 && admit(InTurn):
		for l = front[line](&ls.turns); l.callers.Len() == 0; l = front[line](&ls.turns) {
			ls.end(l)
		}
	case ls.fresh.Len() > 0 && admit(Ahead):
		l = front[line](&ls.fresh)
	default:
		return nil
	}
	ls.age(l)
	ls.turns.MoveToBack(l.turn)
	c := front[caller](&l.callers)
	ls.leave(c)
	return c
}

func (ls *lines) age(l *line) {
	if l.fresh != nil {
		ls.fresh.Remove(l.fresh)
		l.fresh = nil
	}
}

func (ls *lines) end(l *line) {
	ls.age(l)
	ls.turns.Remove(l.turn)
	delete(ls.of, l.network)
	if ls.longest == l {
		ls.longest = nil
	}
}

// muteSince is who has been mute for longest, if since then or before.
func (ls *lines) muteSince(then time.Time) *caller { return cameBy(&ls.mute, then) }

// dispensable is who makes room, of those who came by then; nil where nobody has to.
func (ls *lines) dispensable(then time.Time) *caller {
	if c := ls.muteSince(then); c != nil || ls.longest == nil || ls.longest.callers.Len() <= ls.len()/2 {
		return c
	}
	return cameBy(&ls.longest.callers, then)
}

func cameBy(callers *list.List, then time.Time) *caller {
	if c := front[caller](callers); c != nil && !c.came.After(then) {
		return c
	}
	return nil
}

func front[T any](l *list.List) *T {
	if l.Len() == 0 {
		return nil
	}
	return l.Front().Value.(*T)
}
