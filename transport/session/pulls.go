package session

import "github.com/rookery-im/rookery/internal/domain/limits"

// pullWindow bounds the entries that all sessions together have requested and not yet received.
//
// The pages of one batch are read and written in one round of the loop. Without the window,
// 2,000 devices that connect to long backlogs make that half a million entries, and seconds.
type pullWindow struct {
	part
	open    map[uint64]int // the entries that each connection expects
	entries int            // their sum
	queue   []uint64       // connections that wait for their next page, oldest first
}

func (w *pullWindow) full() bool { return w.entries >= limits.PulledEntries }

// reserve returns the most entries that a session may request now. If the window is full it gets
// a short page, because a session begins only with its first pull, and most need no second.
func (w *pullWindow) reserve(s *session) uint32 {
	if w.release(s); w.full() {
		return limits.ShortPageEntries
	}
	expected := limits.PageEntries
	if !s.drained && s.backlog >= s.written {
		expected = int(min(s.backlog-s.written, limits.PageEntries))
	}
	w.open[s.conn] = expected
	w.entries += expected
	return limits.PageEntries
}

func (w *pullWindow) release(s *session) {
	w.entries -= w.open[s.conn]
	delete(w.open, s.conn)
}

// next pulls a further page, after the sessions that are waiting already.
func (w *pullWindow) next(s *session) {
	switch {
	case !w.full() && len(w.queue) == 0:
		w.g.delivery.pull(s)
	case s.stream != queued:
		s.stream = queued
		w.queue = append(w.queue, s.conn)
	}
}

// fill pulls for the waiting sessions while the window has space.
func (w *pullWindow) fill() {
	for len(w.queue) > 0 && !w.full() {
		if s := w.g.table.find(pop(&w.queue)); s != nil && s.state == attached && s.stream == queued {
			w.g.delivery.pull(s)
		}
	}
}

// sweep empties the window, so that pulls that are never answered delay others only briefly.
func (w *pullWindow) sweep() {
	clear(w.open)
	w.entries = 0
}
