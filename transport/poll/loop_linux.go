package poll

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"sync/atomic"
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

// wakeIndex marks the loop's own descriptor among the events.
const wakeIndex = -1

// slot is one connection. It holds no pointer.
type slot struct {
	fd    int32
	out   uint32 // index into queues, plus one; 0 if there is no output
	flags slotFlags
	paced uint16 // the tick, wrapping, until which it counts as busy; see isQuiet
}

type slotFlags uint16

const (
	paused      slotFlags = 1 << iota // not read
	blocked                           // the send buffer is full; waiting for EPOLLOUT
	dirty                             // listed to be flushed
	finished                          // the handler has been given Gone
	listed                            // is in a read queue
	ended                             // the end of the stream follows the unread data
	batched                           // is in the batch
	encrypted                         // has an entry in Loop.tls
	halfClosing                       // the socket is shut down once close_notify is written
)

// Loop is an epoll descriptor with its connections.
type Loop struct {
	waitTime

	// Immutable.
	epoll       *epoll
	wakefd      int
	handler     Handler
	round       time.Duration
	roundBytes  int
	offloadFrom int
	clock       func() time.Time
	start       time.Time

	// Owned by the loop's goroutine.
	slots  Slots
	conns  Pages[slot]
	queues []queue
	spare  []uint32 // unused elements of queues
	needed int      // the most queues in use since the last Trim
	dirty  []uint32
	read   []byte
	events []unix.EpollEvent
	quiet  readQueue // connections to be read that were quiet
	busy   readQueue // the others
	left   int       // of roundBytes
	batch  batch
	vector [][]byte
	bufs   *Buffers
	queued int // bytes in queues
	stats  Stats
	tls    tlsTable
	mux    *mux // nil without virtual connections
	called bool // Wake was called, and no Wait has returned since

	// Atomic.
	woken atomic.Bool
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
	wakefd, err := unix.Eventfd(0, unix.EFD_CLOEXEC|unix.EFD_NONBLOCK)
	if err != nil {
		return nil, errors.Join(fmt.Errorf("poll: eventfd: %w", err), ep.close())
	}
	ev := unix.EpollEvent{Events: unix.EPOLLIN, Fd: wakeIndex}
	if err := unix.EpollCtl(ep.fd, unix.EPOLL_CTL_ADD, wakefd, &ev); err != nil {
		return nil, errors.Join(fmt.Errorf("poll: epoll_ctl: %w", err), unix.Close(wakefd), ep.close())
	}
	l := &Loop{
		offloadFrom: cfg.Helped,
		epoll:       ep,
		wakefd:      wakefd,
		handler:     h,
		round:       cfg.Round, roundBytes: cfg.RoundBytes,
		clock:  cfg.Clock,
		start:  cfg.Clock(),
		read:   make([]byte, cfg.ReadBuffer),
		events: make([]unix.EpollEvent, cfg.Events),
		vector: make([][]byte, 0, vectorMax),
		bufs:   &Buffers{Keep: cfg.KeepBytes},
	}
	if cfg.Helped > 0 {
		l.batch.startWriter(l.Wake)
	}
	return l, nil
}

// Buffers is the loop's pool.
func (l *Loop) Buffers() *Buffers { return l.bufs }

// Stats returns the totals so far.
func (l *Loop) Stats() Stats { return l.stats }

// Queued is how many bytes wait to be written, to all connections.
func (l *Loop) Queued() int { return l.queued }

// Len is the number of connections.
func (l *Loop) Len() int { return l.slots.Taken() }

// Attach adds a connected, non-blocking descriptor (see [Detach]). The loop owns it even after
// an error.
func (l *Loop) Attach(fd int) (ID, error) {
	id, ok := l.slots.Take()
	if !ok {
		return 0, errors.Join(errors.New("poll: the connection table is full"), unix.Close(fd))
	}
	*l.conns.Reach(id.Index()) = slot{fd: int32(fd), paced: tickAt(l.start, l.clock()) + pacedNew}
	if err := l.control(unix.EPOLL_CTL_ADD, id, fd, reading); err != nil {
		l.slots.Give(id)
		return 0, errors.Join(fmt.Errorf("poll: epoll_ctl: %w", err), unix.Close(fd))
	}
	return id, nil
}

// reading is the events for a connection that is not paused. They are edge-triggered: a
// connection with more than its share stays in a read queue, and the kernel need not report it
// in every round.
const reading = unix.EPOLLIN | unix.EPOLLRDHUP | unix.EPOLLET

func (l *Loop) control(op int, id ID, fd int, events uint32) error {
	ev := unix.EpollEvent{Events: events, Fd: int32(id.Index()), Pad: int32(id.Generation())}
	return unix.EpollCtl(l.epoll.fd, op, fd, &ev)
}

// watch updates the epoll events to match the slot's flags.
func (l *Loop) watch(id ID, s *slot) {
	if s.isVirtual() {
		l.watchVirtual(id, s)
		return
	}
	var events uint32 = unix.EPOLLET
	if s.flags&(paused|finished) == 0 {
		events |= reading
	}
	if s.flags&blocked != 0 {
		events |= unix.EPOLLOUT
	}
	if err := l.control(unix.EPOLL_CTL_MOD, id, int(s.fd), events); err != nil {
		l.gone(id, s, fmt.Errorf("poll: epoll_ctl: %w", err))
	}
}

func (l *Loop) get(id ID) *slot {
	if !l.slots.Holds(id) {
		return nil
	}
	return l.conns.At(id.Index())
}

// Wait waits up to the timeout for events, or forever if it is negative, and then reads for at
// most Config.Round. It does not wait if it was woken, or if there is data to flush or read.
func (l *Loop) Wait(timeout time.Duration) error {
	if err := l.fetch(timeout); err != nil {
		return err
	}
	if l.mux != nil {
		l.readMux()
		l.deliverHeld()
	}
	err := l.serve()
	l.called = false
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
func (l *Loop) readable() bool {
	return l.quiet.len()+l.busy.len() > 0 || l.mux != nil && l.mux.readable
}

// fetch waits for events and queues the connections that have data.
func (l *Loop) fetch(timeout time.Duration) error {
	begin := time.Now()
	n, err := l.wait(timeout)
	l.waitedSince(begin)
	if err != nil {
		return err
	}
	for i := range n {
		ev := &l.events[i]
		if ev.Fd == wakeIndex {
			if err := l.awake(); err != nil {
				return err
			}
			continue
		}
		if ev.Fd == muxIndex {
			l.muxEvent(ev.Events)
			continue
		}
		// The generation refuses events of connections that were closed after
		// the kernel reported them.
		id := MakeID(uint32(ev.Fd), uint32(ev.Pad))
		if s := l.get(id); s != nil {
			l.event(id, s, ev.Events)
		}
	}
	return nil
}

func (l *Loop) wait(timeout time.Duration) (int, error) {
	if l.called || len(l.dirty) > 0 || l.readable() || l.mux != nil && len(l.mux.resumed) > 0 {
		timeout = 0
	}
	ms := -1
	switch {
	case timeout == 0:
		ms = 0
	case timeout > 0 && timeout < time.Millisecond:
		// epoll_wait knows only milliseconds, pacing needs less.
		fds := [1]unix.PollFd{{Fd: int32(l.epoll.fd), Events: unix.POLLIN}}
		ts := unix.NsecToTimespec(int64(timeout))
		if _, err := unix.Ppoll(fds[:], &ts, nil); err != nil && !errors.Is(err, unix.EINTR) {
			return 0, fmt.Errorf("poll: ppoll: %w", err)
		}
		ms = 0
	case timeout > 0:
		ms = int(min((timeout+time.Millisecond-1)/time.Millisecond, 1<<30))
	}
	n, err := l.epoll.wait(l.events, ms)
	if err != nil {
		if errors.Is(err, unix.EINTR) {
			return 0, nil
		}
		return 0, fmt.Errorf("poll: epoll_wait: %w", err)
	}
	return n, nil
}

func (l *Loop) awake() error {
	var b [8]byte
	if _, err := unix.Read(l.wakefd, b[:]); err != nil && err != unix.EAGAIN && err != unix.EINTR {
		return fmt.Errorf("poll: eventfd: %w", err)
	}
	// Reset this before the caller checks why it was woken, so that a later Wake is not lost.
	l.woken.Store(false)
	l.called = true
	return nil
}

// Wake makes the present or the next Wait return. Any goroutine may call it,
// while the loop is not closed.
func (l *Loop) Wake() {
	if !l.woken.CompareAndSwap(false, true) {
		return
	}
	var one [8]byte
	binary.NativeEndian.PutUint64(one[:], 1)
	// It fails only with EAGAIN, when the counter is full: then it wakes anyway.
	_, _ = unix.Write(l.wakefd, one[:])
}

func (l *Loop) event(id ID, s *slot, events uint32) {
	if events&unix.EPOLLOUT != 0 {
		l.flush(id, s)
		if l.get(id) == nil {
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
	if s := l.get(id); s != nil && !s.isVirtual() {
		// The kernel reports an ended stream until it is closed.
		_ = unix.EpollCtl(l.epoll.fd, unix.EPOLL_CTL_DEL, int(s.fd), nil)
	}
}

// Pause stops reading the connection.
func (l *Loop) Pause(id ID) {
	if s := l.get(id); s != nil && s.flags&(paused|finished) == 0 {
		s.flags |= paused
		l.watch(id, s)
	}
}

// Resume reads the connection again.
func (l *Loop) Resume(id ID) {
	if s := l.get(id); s != nil && s.flags&paused != 0 {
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
	case s.isVirtual():
		l.endVirtual(s)
	case s.flags&encrypted != 0:
		s.flags |= halfClosing
		l.queueCloseNotify(id, s)
		l.markDirty(id, s)
	default:
		_ = unix.Shutdown(int(s.fd), unix.SHUT_WR) // fails where the peer has gone, which is reported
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
		l.closeTLS(id, s)
	}
	if s.out != 0 {
		l.release(s)
	}
	if s.isVirtual() {
		l.closeVirtual(id, s)
	} else {
		_ = unix.Close(int(s.fd)) // nothing depends on the result
	}
	*s = slot{}
	l.slots.Give(id)
}

// Stop closes every connection and the loop. Wake must not be called afterwards.
func (l *Loop) Stop() error {
	for i := range l.slots.Fresh() {
		if id, held := l.slots.At(i); held {
			l.Close(id)
		}
	}
	var err error
	if l.mux != nil && !l.mux.lost {
		err = unix.Close(l.mux.fd)
	}
	l.batch.writer.stop()
	return errors.Join(err, unix.Close(l.wakefd), l.epoll.close())
}
