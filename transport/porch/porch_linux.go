package porch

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

	"github.com/rookery-im/rookery/internal/limits"
)

const (
	// atOnce is how many are accepted, heard or dismissed before the lines are seen to again.
	atOnce = 8
	// lineLook is how often it is asked whether those in line may come in.
	lineLook = 5 * time.Millisecond
	// Who is still here after quickLooks at what it has said wakes nobody any more, and is
	// heard every slowLook, with all others of the kind.
	quickLooks = 4
	slowLook   = 20 * time.Millisecond
)

type porch struct {
	// Immutable.
	net.Listener
	cfg    Config
	socket syscall.RawConn // the listener's
	quick  *watch          // tells of the listener as well
	slow   *watch

	mu      sync.Mutex // held by Accept, also while it waits; Close ends that wait first
	closed  bool
	lines   lines
	callers map[int]*caller // by descriptor
	queued  bool            // the kernel may have more to accept
	heard   time.Time       // the slow, last
	spare   *os.File        // a descriptor that is given up where handOn finds no other
	said    [limits.PorchBytes]byte
}

// Before puts a porch before a TCP listener, which is the porch's unless there is an error:
// errors.ErrUnsupported for other listeners. After an error Accept may be called again.
func Before(l net.Listener, cfg Config) (net.Listener, error) {
	tcp, ok := l.(*net.TCPListener)
	if !ok {
		return nil, errors.ErrUnsupported
	}
	socket, err := tcp.SyscallConn()
	if err != nil {
		return nil, fmt.Errorf("porch: %w", err)
	}
	p := &porch{Listener: l, cfg: cfg, socket: socket, callers: map[int]*caller{}, lines: lines{of: map[netip.Prefix]*line{}}}
	if p.quick, err = newWatch(waitedFor); err != nil {
		return nil, fmt.Errorf("porch: %w", err)
	}
	if p.slow, err = newWatch(lookedAt); err != nil {
		return nil, errors.Join(fmt.Errorf("porch: %w", err), p.quick.close())
	}
	if err := p.withSocket(p.quick.add); err != nil {
		return nil, errors.Join(fmt.Errorf("porch: %w", err), p.quick.close(), p.slow.close())
	}
	p.keepSpare()
	return p, nil
}

func (p *porch) withSocket(f func(fd int) error) (err error) {
	if closed := p.socket.Control(func(fd uintptr) { err = f(int(fd)) }); closed != nil {
		return closed
	}
	return err
}

// Accept gives the next whose turn it is, with all that it has said unread.
func (p *porch) Accept() (net.Conn, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for wait := time.Duration(0); !p.closed; wait = p.leisure() {
		heard, err := p.quick.hear(wait, p.stirred)
		if err != nil {
			return nil, err
		}
		failed := errors.Join(p.sweep(), p.take())
		if c := p.lines.next(p.cfg.Admit); c != nil {
			if conn, err := p.handOn(c); !errors.Is(err, errGone) {
				return conn, err // what has failed will again
			}
		}
		if failed != nil {
			return nil, failed
		}
		if p.leisure() == 0 || heard == atOnce {
			stepAside()
		}
	}
	return nil, net.ErrClosed
}

// stepAside lets those go first who wait for this processor. Thousands who come or go at once are
// work for a tenth of a second, and the kernel would let it run for milliseconds at a time.
func stepAside() { _, _, _ = unix.RawSyscall(unix.SYS_SCHED_YIELD, 0, 0, 0) }

// leisure is for how long there is nothing to do unless somebody stirs.
func (p *porch) leisure() time.Duration {
	now := p.cfg.Clock()
	switch {
	case p.queued && (p.lines.len() < p.cfg.Room() || p.lines.dispensable(now.Add(-p.cfg.Grace)) != nil), now.Sub(p.heard) >= slowLook:
		return 0
	case p.queued || p.lines.waiting.Len() > 0:
		return lineLook
	case p.lines.len() > 0:
		return slowLook
	default:
		return time.Hour
	}
}

// take some from the kernel's queue, as far as there is room or can be made.
func (p *porch) take() error {
	now, room := p.cfg.Clock(), p.cfg.Room()
	for n := 0; p.queued && n < atOnce; n++ {
		var instead *caller
		if p.lines.len() >= room {
			if instead = p.lines.dispensable(now.Add(-p.cfg.Grace)); instead == nil {
				return nil
			}
		}
		switch err := p.withSocket(p.accept); {
		case errors.Is(err, unix.EAGAIN):
			p.queued = false
		case errors.Is(err, unix.EINTR), errors.Is(err, unix.ECONNABORTED):
		case err != nil:
			return err
		case instead != nil:
			p.dismiss(instead)
		}
	}
	return nil
}

func (p *porch) accept(listener int) error {
	fd, from, err := unix.Accept4(listener, unix.SOCK_CLOEXEC) // blocking, or os.NewFile would have it watched
	if err != nil {
		return os.NewSyscallError("accept4", err)
	}
	if err := p.quick.add(fd); err != nil { // which tells of what it has said already
		return errors.Join(err, unix.Close(fd))
	}
	c := &caller{fd: fd, came: p.cfg.Clock()}
	switch a := from.(type) {
	case *unix.SockaddrInet4:
		c.peer = netip.AddrFrom4(a.Addr)
	case *unix.SockaddrInet6:
		c.peer = netip.AddrFrom16(a.Addr).Unmap()
	}
	p.callers[fd] = c
	p.lines.arrive(c)
	return nil
}

// stirred hears that something has happened to a descriptor.
func (p *porch) stirred(fd int, events uint32) {
	switch c := p.callers[fd]; {
	case c == nil:
		p.queued = true
	// HTTP has no urgent data, and the kernel does not tell how much is behind it.
	case events&(unix.EPOLLERR|unix.EPOLLHUP|unix.EPOLLPRI) != 0, c.line == nil && !p.look(c, events):
		p.drop(c)
	case !p.bear(c):
		p.dismiss(c)
	}
}

// look at what a mute one has said; false says that nothing will come of it.
func (p *porch) look(c *caller, events uint32) bool {
	n, _, err := unix.Recvfrom(c.fd, p.said[:], unix.MSG_PEEK|unix.MSG_DONTWAIT)
	if err != nil {
		return errors.Is(err, unix.EAGAIN)
	}
	if client, said := p.cfg.Client(c.peer, p.said[:n]); n == len(p.said) || answerable(said) {
		p.lines.join(c, client)
		return true
	}
	return events&unix.EPOLLRDHUP == 0
}

// bear with one who has said something more; false says that it is too much.
func (p *porch) bear(c *caller) bool {
	if c.line != nil {
		if unread, err := unix.IoctlGetInt(c.fd, unix.SIOCINQ); err != nil || !p.lines.weigh(c, unread) {
			return false
		}
	}
	c.looks++
	return c.looks != quickLooks || errors.Join(p.quick.remove(c.fd), p.slow.add(c.fd)) == nil
}

// sweep hears some of the slow, and dismisses some who were too slow, where that is due.
func (p *porch) sweep() error {
	now := p.cfg.Clock()
	if now.Sub(p.heard) < slowLook {
		return nil
	}
	n, err := p.slow.hear(0, p.stirred)
	for gone := 0; gone < atOnce; gone++ {
		c := p.lines.overdue(now, p.cfg.Patience)
		if c == nil {
			if n < atOnce {
				p.heard = now
			}
			break
		}
		p.dismiss(c)
	}
	return err
}

func (p *porch) dismiss(c *caller) {
	p.cfg.Dismissed()
	p.drop(c)
}

func (p *porch) drop(c *caller) {
	p.lines.leave(c)
	_, _, err := unix.Recvfrom(c.fd, p.said[:], unix.MSG_DONTWAIT) // a head left unread would make it a reset
	_ = errors.Join(err, p.forget(c), unix.Close(c.fd))            // nobody was promised anything
}

// forget a descriptor. To close it would not do: epoll goes on while there is a duplicate,
// which a child process has for a moment, and would tell of it by a number that is another's.
func (p *porch) forget(c *caller) error {
	delete(p.callers, c.fd)
	if c.looks >= quickLooks {
		return p.slow.remove(c.fd)
	}
	return p.quick.remove(c.fd)
}

var errGone = errors.New("porch: the connection was reset")

// handOn gives a descriptor to the runtime.
func (p *porch) handOn(c *caller) (net.Conn, error) {
	file := os.NewFile(uintptr(c.fd), "client")
	defer p.keepSpare()
	defer file.Close() // a duplicate lives on
	if err := p.forget(c); err != nil {
		return nil, err
	}
	conn, err := net.FileConn(file)
	if errors.Is(err, unix.EMFILE) {
		p.giveSpare()
		conn, err = net.FileConn(file)
	}
	if err != nil {
		return nil, fmt.Errorf("porch: %w", err)
	}
	if conn.RemoteAddr() == nil {
		return nil, errors.Join(errGone, conn.Close())
	}
	return conn, nil
}

func (p *porch) keepSpare() {
	if p.spare == nil {
		p.spare, _ = os.Open(os.DevNull) // tried again with the next
	}
}

func (p *porch) giveSpare() {
	_ = p.spare.Close() // nil where none was to be had
	p.spare = nil
}

// Close ends the listener and all who wait.
func (p *porch) Close() error {
	err := errors.Join(p.Listener.Close(), p.quick.close())
	p.mu.Lock()
	defer p.mu.Unlock()
	p.closed = true
	for _, c := range p.callers {
		p.drop(c)
	}
	p.giveSpare()
	return errors.Join(err, p.slow.close())
}
