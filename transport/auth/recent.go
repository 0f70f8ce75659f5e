package auth

import (
	"container/list"
	"net/netip"
	"time"
)

// recentCounter counts recent events per client or subnet, and evicts the oldest entry when full.
// The zero value is ready to use.
type recentCounter struct {
	entries map[netip.Prefix]*list.Element
	order   list.List // of recentEntry, oldest first
}

// recentEntry counts a run of events that are less than recentWindow apart.
type recentEntry struct {
	prefix netip.Prefix
	count  int
	last   time.Time
}

// maxRecent exceeds the wrong guesses that one slot allows within recentWindow.
const (
	recentWindow = 5 * time.Minute
	maxRecent    = 4096
)

func (l *recentCounter) add(prefix netip.Prefix, now time.Time) {
	count := l.count(prefix, now) + 1
	switch e := l.entries[prefix]; {
	case e != nil:
		l.forget(e)
	case l.order.Len() >= maxRecent:
		l.forget(l.order.Front())
	case l.entries == nil:
		l.entries = map[netip.Prefix]*list.Element{}
	}
	l.entries[prefix] = l.order.PushBack(recentEntry{prefix, count, now})
}

func (l *recentCounter) forget(e *list.Element) {
	delete(l.entries, l.order.Remove(e).(recentEntry).prefix)
}

func (l *recentCounter) count(prefix netip.Prefix, now time.Time) int {
	if e := l.entries[prefix]; e != nil && now.Sub(e.Value.(recentEntry).last) < recentWindow {
		return e.Value.(recentEntry).count
	}
	return 0
}
