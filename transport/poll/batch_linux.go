package poll

import (
	"sync"
	"sync/atomic"
)

// batch is the writes of one Flush, a piece for each connection. They are a quarter of what a
// busy loop does, all of it the kernel's work, and need nothing that is the loop's: so of a
// large batch a writer makes as many as it gets to, while the loop goes on with its next round.
// When the loop needs to know what came of them it makes the rest itself.
//
//	empty → gathered → landed: all are made, and taken off the queues → empty: handlers have heard
type batch struct {
	calls  []call // each is his who has claimed it, until the batch has landed
	landed bool   // the loop's
	next   atomic.Int64
	writer *writer // nil where there is none
}

// writer is the goroutine that helps.
type writer struct {
	ring        *ring
	asked, done chan struct{}

	mu      sync.Mutex // held while it writes
	wanted  bool       // it may look at the batch
	entered uint64     // system calls that the loop has not counted
}

// send what nobody has claimed, and say how many system calls that took.
func (b *batch) send(r *ring) (entered uint64) {
	for {
		from := int(b.next.Add(together)) - together
		if from >= len(b.calls) {
			return entered
		}
		entered += r.send(b.calls[from:min(from+together, len(b.calls))])
	}
}

// hire a writer, which has called first, if any, when this returns, and calls wake when it has written.
func (b *batch) hire(first, wake func()) {
	w := &writer{asked: make(chan struct{}, 1), done: make(chan struct{})}
	w.ring, _ = newRing() // see Loop.Alone
	b.writer = w
	hired := make(chan struct{})
	go func() {
		defer close(w.done)
		if first != nil {
			first()
		}
		close(hired)
		for range w.asked {
			w.mu.Lock()
			if w.wanted {
				w.entered += b.send(w.ring)
			}
			w.mu.Unlock()
			wake()
		}
	}()
	<-hired
}

func (w *writer) ask() {
	w.mu.Lock()
	w.wanted = true
	w.mu.Unlock()
	select {
	case w.asked <- struct{}{}:
	default: // it has yet to hear of the last
	}
}

// relieve waits for what it is writing, but not for one that has not begun.
func (w *writer) relieve() (entered uint64) {
	if w == nil {
		return 0
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	entered, w.entered, w.wanted = w.entered, 0, false
	return entered
}

func (w *writer) stop() error {
	if w == nil {
		return nil
	}
	close(w.asked)
	<-w.done
	return w.ring.close()
}

// pieceMax is little against what makes a slow consumer: it may count as pending for a round after it was written.
const pieceMax = 16 << 10

// gather a batch of the first n that are listed. Who has more to say than a piece, has no
// descriptor, or may be written for by an event, stays listed.
func (l *Loop) gather(n int) {
	b := &l.batch
	b.landed = false
	b.next.Store(0)
	for _, index := range l.dirty[:n] {
		id, s := l.soiled(index)
		if s == nil || s.isStandIn() || s.flags&blocked != 0 {
			continue
		}
		if q := &l.queues[s.out-1]; len(q.chunks) == 1 && q.bytes <= pieceMax {
			s.flags = s.flags&^dirty | batched
			b.calls = append(b.calls, call{id: id, fd: s.fd, b: q.chunks[0][q.offset:]})
		}
	}
}

// land the batch. No handler hears of it, so that a handler may cause it.
func (l *Loop) land() {
	b := &l.batch
	if b.landed || len(b.calls) == 0 {
		return
	}
	b.landed = true
	l.stats.Writes += b.send(l.ring)
	l.stats.Writes += b.writer.relieve()
	for i := range b.calls {
		c := &b.calls[i]
		l.took(l.get(c.id), c.n, len(c.b))
	}
}

// own is get for who is about to take the descriptor, or queued bytes, away.
func (l *Loop) own(id ID) *slot {
	s := l.get(id)
	if s != nil && s.flags&batched != 0 {
		l.land()
	}
	return s
}

// conclude the batch: handlers hear of it, and may do anything to any connection.
func (l *Loop) conclude() {
	l.land()
	b := &l.batch
	for i := range b.calls {
		c := &b.calls[i]
		if s := l.get(c.id); s != nil {
			if s.flags &^= batched; s.flags&finished == 0 {
				l.wrote(c.id, s, c.err, c.n < len(c.b))
			}
		}
	}
	clear(b.calls)
	b.calls = b.calls[:0]
}
