package poll

import (
	"errors"
	"fmt"
	"io"
	"time"

	"golang.org/x/sys/unix"
)

// Supported says whether Attach works on this system.
const Supported = true

// vectorMax bounds the pieces of one writev; with chunks of 64 KiB they are
// more than a socket's buffer takes.
const vectorMax = 8

// writesInARow bounds consecutive writes to one connection.
const writesInARow = 4

// Loop is an epoll descriptor with its connections. It reads, and calls the Handler. Its parts keep the state.
type Loop struct {
	waitTime

	// Immutable.
	epoll      *epoll
	handler    Handler
	round      time.Duration
	roundBytes int
	clock      func() time.Time
	start      time.Time

	// Owned by the loop's goroutine, unless a part says otherwise.
	conns  table
	unread readOrder
	out    output
	batch  batch
	tls    tlsTable
	waker  waker
	stats  Stats
	left   int // of roundBytes

	gathering  gathering
	moreEvents bool      // the last fetch has filled its array
	caughtUp   time.Time // see Behind

	// Reused by each system call.
	read   []byte
	events []unix.EpollEvent
	vector [][]byte
}

// New makes a loop that reports to h.
func New(cfg Config, h Handler) (*Loop, error) {
	if err := cfg.Validate(); err != nil {
		return nil, err
	}
	cfg = cfg.withDefaults()
	ep, err := newEpoll()
	if err != nil {
		return nil, fmt.Errorf("poll: %w", err)
	}

	l := &Loop{
		epoll: ep, handler: h, round: cfg.Round, roundBytes: cfg.RoundBytes, clock: cfg.Clock, start: cfg.Clock(),
		read:   make([]byte, cfg.ReadBuffer),
		events: make([]unix.EpollEvent, cfg.Events),
		vector: make([][]byte, 0, vectorMax),
	}
	if err := l.waker.open(ep); err != nil {
		return nil, errors.Join(err, ep.close())
	}
	l.out = output{bufs: &Buffers{Keep: cfg.KeepBytes}, stats: &l.stats}
	l.tls = tlsTable{out: &l.out}
	l.gathering.every, l.caughtUp = cfg.Gather, l.start
	l.batch = batch{from: cfg.Helped, conns: &l.conns, out: &l.out, tls: &l.tls}
	if cfg.Helped > 0 {
		l.batch.startWriter(l.waker.wake)
	}
	return l, nil
}

// Buffers is the loop's pool.
func (l *Loop) Buffers() *Buffers { return l.out.bufs }

// Stats returns the totals so far.
func (l *Loop) Stats() Stats { return l.stats }

// Queued is how many bytes wait to be written, to all connections.
func (l *Loop) Queued() int { return l.out.queued }

// Len is the number of connections.
func (l *Loop) Len() int { return l.conns.ids.Taken() }

// Attach adds a connected, non-blocking descriptor (see [Detach]). The loop owns it even after
// an error.
func (l *Loop) Attach(fd int) (ID, error) {
	id, err := l.conns.add(slot{fd: int32(fd), paced: tickAt(l.start, l.clock()) + pacedNew})
	if err != nil {
		return 0, errors.Join(err, closeSocket(fd))
	}
	if err := l.epoll.control(unix.EPOLL_CTL_ADD, fd, eventsOf(id, reading)); err != nil {
		l.conns.remove(id)
		return 0, errors.Join(err, closeSocket(fd))
	}
	return id, nil
}

// reading is the events for a connection that is not paused. They are edge-triggered: a
// connection with more than its share stays in a read queue, and the kernel need not report it
// in every round.
const reading = unix.EPOLLIN | unix.EPOLLRDHUP | unix.EPOLLET

// eventsOf asks for events that name a connection.
func eventsOf(id ID, events uint32) unix.EpollEvent {
	return unix.EpollEvent{Events: events, Fd: int32(id.Index()), Pad: int32(id.Generation())}
}

// watch updates the epoll events to match the slot's flags.
func (l *Loop) watch(id ID, s *slot) {
	var events uint32 = unix.EPOLLET
	if s.flags&(paused|finished) == 0 {
		events |= reading
	}
	if s.flags&blocked != 0 {
		events |= unix.EPOLLOUT
	}
	if err := l.epoll.control(unix.EPOLL_CTL_MOD, int(s.fd), eventsOf(id, events)); err != nil {
		l.gone(id, s, err)
	}
}

// Wait waits up to the timeout for events, or forever if it is negative, and then reads for at
// most Config.Round. It does not wait if it was woken, or if there is data to flush or read.
// With Config.Gather it may leave data for a later call.
func (l *Loop) Wait(timeout time.Duration) error {
	defer func() { l.waker.called = false }()
	if due, err := l.gather(timeout); !due || err != nil {
		return err
	}

	before := l.unread.quiet.len()
	if err := l.fetchPastEnded(timeout); err != nil {
		return err
	}
	l.gathering.note(l.clock(), l.unread.quiet.len()-before)

	err := l.serve()
	if !l.moreEvents && l.unread.quiet.len() == 0 {
		l.caughtUp = l.clock()
	}
	return err
}

// More reports whether the next Wait has data to read at once. That Wait reports any error.
func (l *Loop) More() bool {
	if !l.readable() {
		_ = l.fetch(0)
	}
	return l.readable()
}

// readable reports whether any connection is known to have data.
func (l *Loop) readable() bool { return l.unread.len() > 0 }

// hasWork reports whether the loop must not wait for events.
func (l *Loop) hasWork() bool {
	return l.waker.called || len(l.out.dirty) > 0 || l.readable()
}

// fetchPastEnded repeats fetch for up to Config.Round, while most of an array of events is of ended
// connections. The kernel reports events in order, so those of the open connections are behind them.
func (l *Loop) fetchPastEnded(timeout time.Duration) error {
	for until := l.clock().Add(l.round); ; timeout = 0 {
		before := l.unread.ended.len()
		err := l.fetch(timeout)
		mostlyEnded := l.unread.ended.len()-before > len(l.events)/2
		if err != nil || !mostlyEnded || !l.clock().Before(until) {
			return err
		}
	}
}

// fetch waits for events and queues the connections that have data.
func (l *Loop) fetch(timeout time.Duration) error {
	if l.hasWork() {
		timeout = 0
	}
	begin := time.Now()
	n, err := l.epoll.waitUpTo(timeout, l.events)
	l.waitedSince(begin)
	if err != nil {
		return err
	}
	l.moreEvents = n == len(l.events)
	for i := range n {
		ev := &l.events[i]
		if ev.Fd == wakeIndex {
			if err := l.waker.event(); err != nil {
				return err
			}
			continue
		}
		// The generation refuses events of connections that were closed after
		// the kernel reported them.
		id := MakeID(uint32(ev.Fd), uint32(ev.Pad))
		if s := l.conns.get(id); s != nil {
			l.event(id, s, ev.Events)
		}
	}
	return nil
}

// Wake makes the present or the next Wait return. Any goroutine may call it,
// while the loop is not closed.
func (l *Loop) Wake() { l.waker.wake() }

func (l *Loop) event(id ID, s *slot, events uint32) {
	if events&unix.EPOLLOUT != 0 {
		l.flush(id, s)
		if l.conns.get(id) == nil {
			return
		}
	}
	if events&(unix.EPOLLRDHUP|unix.EPOLLERR|unix.EPOLLHUP) != 0 {
		s.flags |= ended
	}
	switch {
	case s.flags&finished != 0:
	case s.flags&paused == 0:
		if events&^unix.EPOLLOUT != 0 {
			l.list(id, s)
		}
	case events&(unix.EPOLLERR|unix.EPOLLHUP) != 0:
		// It is paused and will never be writable again, and the kernel would keep reporting it.
		l.gone(id, s, io.ErrUnexpectedEOF)
	}
}

func (l *Loop) gone(id ID, s *slot, err error) {
	if s.flags&finished != 0 {
		return
	}
	s.flags |= finished
	s.flags &^= blocked
	l.handler.Gone(id, err)
	if s := l.conns.get(id); s != nil {
		// The kernel reports an ended stream until it is closed.
		_ = l.epoll.control(unix.EPOLL_CTL_DEL, int(s.fd), unix.EpollEvent{})
	}
}

// Pause stops reading the connection.
func (l *Loop) Pause(id ID) {
	if s := l.conns.get(id); s != nil && s.flags&(paused|finished) == 0 {
		s.flags |= paused
		l.watch(id, s)
	}
}

// Resume reads the connection again.
func (l *Loop) Resume(id ID) {
	if s := l.conns.get(id); s != nil && s.flags&paused != 0 {
		s.flags &^= paused
		if s.flags&finished == 0 {
			l.listIfTLSEnded(id, s)
			l.watch(id, s)
		}
	}
}

// Shutdown half-closes the connection. Flushed output is still delivered. With TLS, the next
// Flush sends close_notify first.
func (l *Loop) Shutdown(id ID) {
	switch s := l.own(id); {
	case s == nil:
	case s.flags&encrypted != 0:
		s.flags |= halfClosing
		l.tls.queueCloseNotify(id, s)
		l.out.markDirty(id, s)
	default:
		shutdownSocket(int(s.fd))
	}
}

// Close removes the connection. If the kernel holds unread input it sends a reset, which
// overtakes unread output. To avoid that, call Shutdown and read to the end first.
func (l *Loop) Close(id ID) {
	s := l.own(id)
	if s == nil {
		return
	}
	if s.flags&encrypted != 0 {
		l.tls.close(id, s)
	}
	if s.out != 0 {
		l.out.release(s)
	}
	_ = closeSocket(int(s.fd)) // nothing depends on the result
	l.conns.remove(id)
}

// Stop closes every connection and the loop. Wake must not be called afterwards.
func (l *Loop) Stop() error {
	for i := range l.conns.ids.Fresh() {
		if id, held := l.conns.ids.At(i); held {
			l.Close(id)
		}
	}
	l.batch.writer.stop()
	return errors.Join(unix.Close(l.waker.fd), l.epoll.close())
}
