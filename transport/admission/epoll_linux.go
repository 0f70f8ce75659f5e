package admission

import (
	"errors"
	"net"
	"os"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// epoll is an edge-triggered epoll descriptor. Any goroutine may close it; its methods then
// return net.ErrClosed.
type epoll struct {
	file   *os.File
	raw    syscall.RawConn
	events [batchSize]unix.EpollEvent
}

// newEpoll creates an epoll descriptor. Only a pollable one can be waited for: it is
// registered with the Go runtime, which then wakes for each of its events.
func newEpoll(pollable bool) (*epoll, error) {
	fd, err := unix.EpollCreate1(unix.EPOLL_CLOEXEC)
	if err != nil {
		return nil, os.NewSyscallError("epoll_create1", err)
	}
	if err := unix.SetNonblock(fd, pollable); err != nil { // os.NewFile registers only non-blocking descriptors
		return nil, errors.Join(os.NewSyscallError("fcntl", err), unix.Close(fd))
	}
	w := &epoll{file: os.NewFile(uintptr(fd), "epoll")}
	if w.raw, err = w.file.SyscallConn(); err == nil && pollable {
		err = w.file.SetReadDeadline(time.Time{})
	}
	if err != nil {
		return nil, errors.Join(err, w.close())
	}
	return w, nil
}

func (w *epoll) close() error { return w.file.Close() }

func (w *epoll) add(fd int) error    { return w.control(unix.EPOLL_CTL_ADD, fd) }
func (w *epoll) remove(fd int) error { return w.control(unix.EPOLL_CTL_DEL, fd) }

func (w *epoll) control(op, fd int) (err error) {
	event := unix.EpollEvent{Events: unix.EPOLLIN | unix.EPOLLPRI | unix.EPOLLRDHUP | unix.EPOLLET, Fd: int32(fd)}
	if w.raw.Control(func(epoll uintptr) { err = unix.EpollCtl(int(epoll), op, fd, &event) }) != nil {
		return net.ErrClosed
	}
	return os.NewSyscallError("epoll_ctl", err)
}

// wait reports up to batchSize events, and waits up to the timeout for the first.
func (w *epoll) wait(timeout time.Duration, onEvent func(fd int, events uint32)) (n int, err error) {
	poll := func(epoll uintptr) bool {
		n, err = unix.EpollWait(int(epoll), w.events[:], 0)
		return n != 0 // -1 for an error
	}
	var ended error
	if timeout == 0 {
		ended = w.raw.Control(func(epoll uintptr) { poll(epoll) })
	} else if ended = w.file.SetReadDeadline(time.Now().Add(timeout)); ended == nil {
		ended = w.raw.Read(poll)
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
		onEvent(int(e.Fd), e.Events)
	}
	return n, nil
}
