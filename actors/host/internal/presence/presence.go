// Package presence lists the sessions that watch whether a user is online.
package presence

import (
	"hash/maphash"

	"github.com/rookery-im/rookery/internal/slab"
)

// Table holds, for each watched actor, the sessions that watch it. Every open chat is a watch, so
// a watch is a record of 72 bytes without pointers. Those of one actor form a list, the oldest first.
type Table struct {
	seed    maphash.Seed
	watches slab.Slab[watch]
	names   slab.Names
	first   *slab.Index // of each list
}

type watch struct {
	conn   uint64
	next   uint32
	hash   uint32 // of the watched actor's id
	of, by slab.Name
	shown  bool
}

// Watcher is one session that watches an actor.
type Watcher struct {
	Conn  uint64
	User  string
	Shown bool // it is notified of changes
}

// New returns an empty table.
func New() *Table {
	t := &Table{seed: maphash.MakeSeed()}
	t.first = slab.NewIndex(func(n uint32) uint32 { return t.watches.At(n).hash })
	return t
}

// Len returns the number of watches.
func (t *Table) Len() int { return t.watches.Len() }

func (t *Table) hash(of string) uint32 { return uint32(maphash.String(t.seed, of)) }

// firstOf returns the number of an actor's first watch, or 0.
func (t *Table) firstOf(of string) uint32 {
	return t.first.Find(t.hash(of), func(n uint32) bool { return t.names.Is(&t.watches.At(n).of, of) })
}

func (t *Table) each(of string, visit func(*watch)) {
	for n := t.firstOf(of); n != 0; n = t.watches.At(n).next {
		visit(t.watches.At(n))
	}
}

// Add adds or updates a watcher. It returns false if the actor has limit watchers already.
func (t *Table) Add(of string, by Watcher, limit int) bool {
	var last *watch
	count := 0
	for n := t.firstOf(of); n != 0; n = last.next {
		if last = t.watches.At(n); last.conn == by.Conn {
			last.shown = by.Shown
			return true
		}
		count++
	}
	if count >= limit {
		return false
	}

	n, w := t.watches.Take()
	*w = watch{conn: by.Conn, hash: t.hash(of), of: t.names.Make(of), by: t.names.Make(by.User), shown: by.Shown}
	if last == nil {
		t.first.Add(n)
	} else {
		last.next = n
	}
	return true
}

// Watches reports whether a session watches the actor.
func (t *Table) Watches(of string, conn uint64) (found bool) {
	t.each(of, func(w *watch) { found = found || w.conn == conn })
	return found
}

// Shown returns the watchers that are notified of an actor's changes.
func (t *Table) Shown(of string) (shown []Watcher) {
	t.each(of, func(w *watch) {
		if w.shown {
			shown = append(shown, Watcher{Conn: w.conn, User: t.names.ID(&w.by), Shown: true})
		}
	})
	return shown
}

// Hide stops notifying the sessions of a user, or all watchers if user is empty, and
// returns them.
func (t *Table) Hide(of, user string) (hidden []Watcher) {
	t.each(of, func(w *watch) {
		if user == "" || t.names.Is(&w.by, user) {
			w.shown = false
			hidden = append(hidden, Watcher{Conn: w.conn, User: t.names.ID(&w.by)})
		}
	})
	return hidden
}

// Drop removes an actor's watchers whose connections have ended.
func (t *Table) Drop(of string, ended func(conn uint64) bool) {
	first := t.firstOf(of)
	if first == 0 {
		return
	}
	t.first.Remove(first)

	for link := &first; *link != 0; {
		n, w := *link, t.watches.At(*link)
		if !ended(w.conn) {
			link = &w.next
			continue
		}
		*link = w.next
		t.names.Free(&w.of)
		t.names.Free(&w.by)
		t.watches.Give(n)
	}

	if first != 0 {
		t.first.Add(first)
	}
}

// DropSome is one step of a Drop for all actors. It looks at count records, beginning with the
// number from, which is 1 at first. It returns the number to continue with, or 0 at the end.
func (t *Table) DropSome(from, count uint32, ended func(conn uint64) bool) (next uint32) {
	for n := from; n <= t.watches.Last(); n++ {
		if n == from+count {
			return n
		}
		if w := t.watches.At(n); !w.of.Empty() && ended(w.conn) {
			t.Drop(t.names.ID(&w.of), ended)
		}
	}
	return 0
}
