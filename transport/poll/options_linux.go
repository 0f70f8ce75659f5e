package poll

import (
	"errors"
	"fmt"
	"net"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// GiveUpAfter has the kernel end a TCP connection once what was sent on it is
// not acknowledged for so long, rather than after a quarter of an hour; 0 is the
// kernel's own time again. What has no descriptor, or is not TCP, stays as it is.
func GiveUpAfter(c net.Conn, d time.Duration) error {
	return setTCP(c, "TCP_USER_TIMEOUT", unix.TCP_USER_TIMEOUT, int(d.Milliseconds()))
}

// LimitUnsent has the kernel take no more for a connection while it holds about so many bytes
// that it has not sent. Left alone it takes up to 4 MiB for a peer that does not read, of memory
// that all sockets of the machine share. What is under way does not count, so that a long fat pipe is filled as
// before. What has no descriptor, or is not TCP, stays as it is.
func LimitUnsent(c net.Conn, bytes int) error {
	return setTCP(c, "TCP_NOTSENT_LOWAT", unix.TCP_NOTSENT_LOWAT, bytes)
}

func setTCP(c net.Conn, name string, option, value int) error {
	sc, ok := c.(syscall.Conn)
	if !ok {
		return nil
	}
	raw, err := sc.SyscallConn()
	if err != nil {
		return fmt.Errorf("poll: descriptor: %w", err)
	}
	var set error
	err = raw.Control(func(fd uintptr) {
		set = unix.SetsockoptInt(int(fd), unix.IPPROTO_TCP, option, value)
	})
	if errors.Is(set, unix.EOPNOTSUPP) || errors.Is(set, unix.ENOPROTOOPT) {
		set = nil
	}
	if err = errors.Join(err, set); err != nil {
		return fmt.Errorf("poll: %s: %w", name, err)
	}
	return nil
}
