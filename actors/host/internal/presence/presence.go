// Package presence lists the sessions that watch whether a user is online.
package presence

import "slices"

// Table holds, for each watched actor, the sessions that watch it.
type Table map[string][]Watcher

// Watcher is one session that watches an actor.
type Watcher struct {
	Conn  uint64
	User  string
	Shown bool // it is notified of changes
}

// Add adds or updates a watcher. It returns false if the actor has limit watchers already.
func (t Table) Add(of string, w Watcher, limit int) bool {
	list := t[of]
	for i := range list {
		if list[i].Conn == w.Conn {
			list[i].Shown = w.Shown
			return true
		}
	}
	if len(list) >= limit {
		return false
	}
	t[of] = append(list, w)
	return true
}

// Watches reports whether a session watches the actor.
func (t Table) Watches(of string, conn uint64) bool {
	return slices.ContainsFunc(t[of], func(w Watcher) bool { return w.Conn == conn })
}

// Hide stops notifying the sessions of a user, or all watchers if user is empty, and
// returns them.
func (t Table) Hide(of, user string) []Watcher {
	var out []Watcher
	list := t[of]
	for i := range list {
		if user == "" || list[i].User == user {
			list[i].Shown = false
			out = append(out, list[i])
		}
	}
	return out
}

// Drop removes the watchers that match.
func (t Table) Drop(of string, match func(Watcher) bool) {
	if kept := slices.DeleteFunc(t[of], match); len(kept) > 0 {
		t[of] = kept
	} else {
		delete(t, of)
	}
}
