package porch

import (
	"cmp"
	"container/list"
	"net/netip"
	"time"

	"github.com/rookery-im/rookery/internal/address"
	"github.com/rookery-im/rookery/internal/limits"
)

// caller is a connection on the porch.
type caller struct {
	fd    int
	peer  netip.Addr
	came  time.Time
	looks int // at what it has said
	bytes int // that the kernel holds of it beyond a head, once it is in line

	line  *line         // nil while it is mute
	place *list.Element // in that
	age   *list.Element // among the mute, or those who wait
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
	waiting list.List // of *caller, of all lines, as they joined
	turns   list.List // of *line; the front is next
	fresh   list.List // of *line, none empty
	of      map[netip.Prefix]*line
	longest *line // when it last grew; nil where it has ended
	bytes   int   // of all callers
}

func (ls *lines) len() int { return ls.mute.Len() + ls.waiting.Len() }

func (ls *lines) arrive(c *caller) { c.age = ls.mute.PushBack(c) }

// join has one who was mute stand in the line of a client's network.
func (ls *lines) join(c *caller, client netip.Addr) {
	ls.mute.Remove(c.age)
	network := address.Network(client)
	l := ls.of[network]
	if l == nil {
		l = &line{network: network}
		l.turn, l.fresh = ls.turns.PushBack(l), ls.fresh.PushBack(l)
		ls.of[l.network] = l
	}
	c.line, c.place = l, l.callers.PushBack(c)
	c.age = ls.waiting.PushBack(c)
	if ls.longest == nil || l.callers.Len() > ls.longest.callers.Len() {
		ls.longest = l
	}
}

// weigh one in line anew; false says that there is no room for so many bytes. For a head there
// always is, and a quarter is kept for those who may go ahead.
func (ls *lines) weigh(c *caller, bytes int) bool {
	bytes = max(0, bytes-limits.PorchBytes)
	ls.bytes += bytes - c.bytes
	c.bytes = bytes
	most := limits.PorchUnread
	if c.line.fresh == nil || c.place.Prev() != nil {
		most -= most / 4
	}
	return bytes == 0 || ls.bytes <= most
}

// leave without coming in.
func (ls *lines) leave(c *caller) {
	if c.line == nil {
		ls.mute.Remove(c.age)
		return
	}
	ls.waiting.Remove(c.age)
	ls.bytes -= c.bytes
	if c.line.callers.Remove(c.place); c.line.callers.Len() == 0 && c.line.fresh != nil {
		ls.end(c.line)
	}
}

// next takes out who may come in now; nil where nobody.
func (ls *lines) next(admit func(Turn) bool) *caller {
	var l *line
	switch {
	case ls.waiting.Len() > 0 && admit(InTurn):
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

// overdue is one who has been mute for longer than there is patience, or here for twice that.
func (ls *lines) overdue(now time.Time, patience time.Duration) *caller {
	return cmp.Or(cameBy(&ls.mute, now.Add(-patience)), cameBy(&ls.waiting, now.Add(-2*patience)))
}

// Those in line make room only where they are a flood: more than a kernel's queue holds
// (somaxconn), in lines longer than those of a crowd from everywhere.
const flood, longLine = 4096, 16

// dispensable is who makes room, of those who came by then; nil where nobody has to.
func (ls *lines) dispensable(then time.Time) *caller {
	if ls.waiting.Len() > max(flood, ls.mute.Len()) && ls.longest != nil && ls.longest.callers.Len() > longLine {
		return cameBy(&ls.longest.callers, then)
	}
	return cameBy(&ls.mute, then)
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
