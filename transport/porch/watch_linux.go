package porch

import (
	"errors"
	"net"
	"os"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// watch is an epoll descriptor, edge-triggered. It may be closed by any goroutine;
// from then on all fails with net.ErrClosed.
type watch struct {
	file   *os.File
	raw    syscall.RawConn
	events [atOnce]unix.EpollEvent
}

// attention that a watch gets. The runtime waits for it, and wakes whenever anything happens, or does neither.
type attention bool

const waitedFor, lookedAt attention = true, false

func newWatch(a attention) (*watch, error) {
	fd, err := unix.EpollCreate1(unix.EPOLL_CLOEXEC)
	if err != nil {
		return nil, os.NewSyscallError("epoll_create1", err)
	}
	if err := unix.SetNonblock(fd, a == waitedFor); err != nil { // by which the runtime tells
		return nil, errors.Join(os.NewSyscallError("fcntl", err), unix.Close(fd))
	}
	w := &watch{file: os.NewFile(uintptr(fd), "epoll")}
	if w.raw, err = w.file.SyscallConn(); err == nil && a == waitedFor {
		err = w.file.SetReadDeadline(time.Time{})
	}
	if err != nil {
		return nil, errors.Join(err, w.close())
	}
	return w, nil
}

func (w *watch) close() error { return w.file.Close() }

func (w *watch) add(fd int) error    { return w.control(unix.EPOLL_CTL_ADD, fd) }
func (w *watch) remove(fd int) error { return w.control(unix.EPOLL_CTL_DEL, fd) }

func (w *watch) control(op, fd int) (err error) {
	event := unix.EpollEvent{Events: unix.EPOLLIN | unix.EPOLLPRI | unix.EPOLLRDHUP | unix.EPOLLET, Fd: int32(fd)} //nolint:gosec // a descriptor
	if w.raw.Control(func(epoll uintptr) { err = unix.EpollCtl(int(epoll), op, fd, &event) }) != nil {
		return net.ErrClosed
	}
	return os.NewSyscallError("epoll_ctl", err)
}

// hear tells of up to atOnce descriptors, and waits for so long where there is none.
func (w *watch) hear(wait time.Duration, stirred func(fd int, events uint32)) (n int, err error) {
	look := func(epoll uintptr) bool {
		n, err = unix.EpollWait(int(epoll), w.events[:], 0)
		return n != 0 // -1 for an error
	}
	var ended error
	if wait == 0 {
		ended = w.raw.Control(func(epoll uintptr) { look(epoll) })
	} else if ended = w.file.SetReadDeadline(time.Now().Add(wait)); ended == nil {
		ended = w.raw.Read(look)
	}
	switch {
	case ended != nil && !errors.Is(ended, os.ErrDeadlineExceeded):
		return 0, net.ErrClosed
	case errors.Is(err, unix.EINTR):
		return 0, nil
	case err != nil:
		return 0, os.NewSyscallError("epoll_wait", err)
	}
	for _, e := range w.events[:n] {
		stirred(int(e.Fd), e.Events)
	}
	return n, nil
}
