package admission

import (
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"sync"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/rookery-im/rookery/internal/domain/limits"
)

const (
	// batchSize is how many connections are accepted, polled or evicted before ready ones are
	// served again.
	batchSize = 8
	// After fastPeeks events a connection no longer wakes the queue. It is then polled every
	// slowInterval, together with the other slow ones.
	fastPeeks    = 4
	slowInterval = 20 * time.Millisecond
	// lostAfter is the wait from which the end of a ready connection is due to the queue.
	lostAfter = time.Second
)

// acceptQueue replaces the kernel's first-come-first-served queue, in which every
// client would wait behind a flood. It accepts connections at once, as bare
// descriptors, and peeks at their data without reading it:
//
//	accepted → incomplete ──request head or TLS record──→ ready ──its turn──→ net/http
//	               │                                        │
//	               └───────────────→ closed ←───────────────┘ reset, close, timeout or eviction
//
// Subnets take turns, and an incomplete connection takes none. So a flood delays
// only its own subnets, unless it keeps using new ones or overflows the queue.
// A client that has left takes no turn either, or a backlog would never end.
// The caller of Accept does all the work.
type acceptQueue struct {
	// Immutable.
	net.Listener
	cfg    queueConfig
	socket syscall.RawConn // the listener's
	fast   *epoll          // also watches the listener
	slow   *epoll

	mu         sync.Mutex // held by Accept, also while it waits; Close ends that wait first
	closed     bool
	queue      fairQueue
	conns      map[int]*queuedConn // by descriptor
	backlog    bool                // the kernel may have more to accept
	slowPolled time.Time           // when slow was last polled
	spare      *os.File            // a descriptor to give up if toConn finds none free
	received   [limits.AcceptHead]byte
}

// newAcceptQueue wraps a TCP listener and, unless it fails, owns it. It returns
// errors.ErrUnsupported for other listeners.
func newAcceptQueue(l net.Listener, cfg queueConfig) (net.Listener, error) {
	tcp, ok := l.(*net.TCPListener)
	if !ok {
		return nil, errors.ErrUnsupported
	}
	socket, err := tcp.SyscallConn()
	if err != nil {
		return nil, fmt.Errorf("accept queue: %w", err)
	}
	q := &acceptQueue{Listener: l, cfg: cfg, socket: socket, conns: map[int]*queuedConn{}, queue: fairQueue{subnets: map[netip.Prefix]*subnet{}}}
	if q.fast, err = newEpoll(true); err != nil {
		return nil, fmt.Errorf("accept queue: %w", err)
	}
	if q.slow, err = newEpoll(false); err != nil {
		return nil, errors.Join(fmt.Errorf("accept queue: %w", err), q.fast.close())
	}
	if err := q.withSocket(q.fast.add); err != nil {
		return nil, errors.Join(fmt.Errorf("accept queue: %w", err), q.fast.close(), q.slow.close())
	}
	q.openSpare()
	return q, nil
}

func (q *acceptQueue) withSocket(f func(fd int) error) (err error) {
	if closed := q.socket.Control(func(fd uintptr) { err = f(int(fd)) }); closed != nil {
		return closed
	}
	return err
}

// Accept returns the next connection, with none of its bytes read. It may be called again
// after an error.
func (q *acceptQueue) Accept() (net.Conn, error) {
	q.mu.Lock()
	defer q.mu.Unlock()
	for wait := time.Duration(0); !q.closed; wait = q.idleTime() {
		events, err := q.fast.wait(wait, q.onEvent)
		if err != nil {
			return nil, err
		}
		failed := errors.Join(q.sweep(), q.acceptSome())
		now := q.cfg.clock()
		q.expire(now)
		if c := q.queue.next(now, q.cfg.allow); c != nil {
			if conn, err := q.toConn(c); !errors.Is(err, errReset) {
				return conn, err // the error in failed will recur
			}
		}
		if failed != nil {
			return nil, failed
		}
		if q.idleTime() == 0 || events == batchSize {
			yield()
		}
	}
	return nil, net.ErrClosed
}

// yield gives up the CPU. Accepting or closing thousands of connections takes a tenth of a
// second, and the kernel would let that run for milliseconds at a time.
func yield() { _, _, _ = unix.RawSyscall(unix.SYS_SCHED_YIELD, 0, 0, 0) }

// idleTime is how long Accept may wait for an event.
func (q *acceptQueue) idleTime() time.Duration {
	now := q.cfg.clock()
	switch {
	case q.backlog && (q.queue.len() < q.cfg.limit() || q.queue.victim(now.Add(-q.cfg.grace)) != nil), now.Sub(q.slowPolled) >= slowInterval:
		return 0
	case q.backlog || q.queue.ready.Len() > 0:
		return retryInterval
	case q.queue.len() > 0:
		return slowInterval
	default:
		return time.Hour
	}
}

// acceptSome moves connections from the kernel's queue to this one, evicting others if it is
// full.
func (q *acceptQueue) acceptSome() error {
	now, limit := q.cfg.clock(), q.cfg.limit()
	for n := 0; q.backlog && n < batchSize; n++ {
		var victim *queuedConn
		if q.queue.len() >= limit {
			if victim = q.queue.victim(now.Add(-q.cfg.grace)); victim == nil {
				return nil
			}
		}
		switch err := q.withSocket(q.accept); {
		case errors.Is(err, unix.EAGAIN):
			q.backlog = false
		case errors.Is(err, unix.EINTR), errors.Is(err, unix.ECONNABORTED):
		case err != nil:
			return err
		case victim != nil:
			q.evict(victim)
		}
	}
	return nil
}

func (q *acceptQueue) accept(listener int) error {
	fd, from, err := unix.Accept4(listener, unix.SOCK_CLOEXEC) // blocking, so that os.NewFile does not register it
	if err != nil {
		return os.NewSyscallError("accept4", err)
	}
	if err := q.fast.add(fd); err != nil { // also reports data that has arrived already
		return errors.Join(err, unix.Close(fd))
	}
	c := &queuedConn{fd: fd, accepted: q.cfg.clock()}
	switch a := from.(type) {
	case *unix.SockaddrInet4:
		c.peer = netip.AddrFrom4(a.Addr)
	case *unix.SockaddrInet6:
		c.peer = netip.AddrFrom16(a.Addr).Unmap()
	}
	q.conns[fd] = c
	q.queue.add(c)
	return nil
}

func (q *acceptQueue) onEvent(fd int, events uint32) {
	switch c := q.conns[fd]; {
	case c == nil:
		q.backlog = true
	// HTTP has no urgent data, and the kernel does not report how many bytes follow it.
	case events&(unix.EPOLLERR|unix.EPOLLHUP|unix.EPOLLPRI) != 0, c.subnet == nil && !q.peek(c, events):
		q.drop(c)
	case events&unix.EPOLLRDHUP != 0 && q.hasLeft(c):
		q.cfg.abandoned()
		q.drop(c)
	case !q.account(c):
		q.evict(c)
	}
}

// peek checks whether the request head is complete. It returns false if it never will be.
func (q *acceptQueue) peek(c *queuedConn, events uint32) bool {
	n, _, err := unix.Recvfrom(c.fd, q.received[:], unix.MSG_PEEK|unix.MSG_DONTWAIT)
	if err != nil {
		return errors.Is(err, unix.EAGAIN)
	}
	if client, received := q.cfg.client(c.peer, q.received[:n]); n == len(q.received) || headComplete(received) {
		c.readyAt, c.isTLS = q.cfg.clock(), startsTLS(received)
		q.queue.markReady(c, client)
		return true
	}
	return events&unix.EPOLLRDHUP == 0
}

// hasLeft judges a ready connection whose client has closed its side. No TLS handshake can follow.
// A plain request may still want its response, if the FIN came right after it. The kernel knows
// the time between the two, also if both arrived while this process was stalled.
func (q *acceptQueue) hasLeft(c *queuedConn) bool {
	if c.isTLS {
		return true
	}
	info, err := unix.GetsockoptTCPInfo(c.fd, unix.IPPROTO_TCP, unix.TCP_INFO)
	if err != nil {
		return false
	}
	sinceRequest, sinceFIN := int64(info.Last_data_recv), int64(info.Last_ack_recv)
	return sinceRequest-sinceFIN >= q.cfg.halfClose.Milliseconds()
}

// account records that a connection has new data. It returns false if that is too much.
func (q *acceptQueue) account(c *queuedConn) bool {
	if c.subnet != nil {
		if unread, err := unix.IoctlGetInt(c.fd, unix.SIOCINQ); err != nil || !q.queue.charge(c, unread) {
			return false
		}
	}
	c.peeks++
	return c.peeks != fastPeeks || errors.Join(q.fast.remove(c.fd), q.slow.add(c.fd)) == nil
}

// sweep polls some slow connections and evicts some overdue ones, every slowInterval.
func (q *acceptQueue) sweep() error {
	now := q.cfg.clock()
	if now.Sub(q.slowPolled) < slowInterval {
		return nil
	}
	n, err := q.slow.wait(0, q.onEvent)
	for gone := 0; gone < batchSize; gone++ {
		c := q.queue.overdue(now, q.cfg.timeout)
		if c == nil {
			if n < batchSize {
				q.slowPolled = now
			}
			break
		}
		q.evict(c)
	}
	return err
}

// expire evicts all connections that have waited too long, so that none of them is served.
func (q *acceptQueue) expire(now time.Time) {
	for n := 1; q.queue.expired(now) != nil; n++ {
		q.evict(q.queue.expired(now))
		if n%batchSize == 0 {
			yield()
		}
	}
}

func (q *acceptQueue) evict(c *queuedConn) {
	q.cfg.evicted()
	q.drop(c)
}

func (q *acceptQueue) drop(c *queuedConn) {
	if c.subnet != nil && q.cfg.clock().Sub(c.readyAt) >= lostAfter {
		q.cfg.lost(c.subnet.network, c.subnet.fresh == nil)
	}
	q.queue.remove(c)
	_, _, err := unix.Recvfrom(c.fd, q.received[:], unix.MSG_DONTWAIT) // closing with unread data would send a reset
	_ = errors.Join(err, q.unwatch(c), unix.Close(c.fd))               // nothing depends on the result
}

// unwatch removes a descriptor from epoll. Closing it is not enough: a child process briefly
// holds a duplicate, and epoll would report it under a number that has been reused.
func (q *acceptQueue) unwatch(c *queuedConn) error {
	delete(q.conns, c.fd)
	if c.peeks >= fastPeeks {
		return q.slow.remove(c.fd)
	}
	return q.fast.remove(c.fd)
}

var errReset = errors.New("accept queue: the connection was reset")

// toConn hands a descriptor to the Go runtime.
func (q *acceptQueue) toConn(c *queuedConn) (net.Conn, error) {
	file := os.NewFile(uintptr(c.fd), "client")
	defer q.openSpare()
	defer file.Close() // a duplicate lives on
	if err := q.unwatch(c); err != nil {
		return nil, err
	}
	conn, err := net.FileConn(file)
	if errors.Is(err, unix.EMFILE) {
		q.closeSpare()
		conn, err = net.FileConn(file)
	}
	if err != nil {
		return nil, fmt.Errorf("accept queue: %w", err)
	}
	if conn.RemoteAddr() == nil {
		return nil, errors.Join(errReset, conn.Close())
	}
	return conn, nil
}

func (q *acceptQueue) openSpare() {
	if q.spare == nil {
		q.spare, _ = os.Open(os.DevNull) // retried with the next connection
	}
}

func (q *acceptQueue) closeSpare() {
	_ = q.spare.Close() // may be nil
	q.spare = nil
}

// Close closes the listener and all queued connections.
func (q *acceptQueue) Close() error {
	err := errors.Join(q.Listener.Close(), q.fast.close())
	q.mu.Lock()
	defer q.mu.Unlock()
	q.closed = true
	for _, c := range q.conns {
		q.drop(c)
	}
	q.closeSpare()
	return errors.Join(err, q.slow.close())
}
