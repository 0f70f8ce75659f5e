package load

import (
	"os"
	"syscall"
	"time"

	"github.com/rookery-im/rookery/bench/load/endpoint"
)

// bindNoPort has the kernel choose the source port at connect, when the other
// end is known, so that many connections share one (IP_BIND_ADDRESS_NO_PORT).
const bindNoPort = 24

// dial starts a connection without waiting for it. Writes are accepted once it is established. The
// source is used only if the target allows many.
func dial(target *endpoint.Endpoint, source [4]byte) (int, error) {
	ip, port := target.IP.Addr(), int(target.IP.Port())
	family, to := syscall.AF_INET6, syscall.Sockaddr(&syscall.SockaddrInet6{Port: port, Addr: ip.As16()})
	if ip.Is4() {
		family, to = syscall.AF_INET, &syscall.SockaddrInet4{Port: port, Addr: ip.As4()}
	}
	fd, err := syscall.Socket(family, syscall.SOCK_STREAM|syscall.SOCK_NONBLOCK|syscall.SOCK_CLOEXEC, 0)
	if err != nil {
		return -1, os.NewSyscallError("socket", err)
	}
	fail := func(call string, err error) (int, error) {
		_ = syscall.Close(fd)
		return -1, os.NewSyscallError(call, err)
	}
	if err := syscall.SetsockoptInt(fd, syscall.IPPROTO_TCP, syscall.TCP_NODELAY, 1); err != nil {
		return fail("setsockopt", err)
	}
	if target.ManySources() {
		if err := syscall.SetsockoptInt(fd, syscall.IPPROTO_IP, bindNoPort, 1); err != nil {
			return fail("setsockopt", err)
		}
		if err := syscall.Bind(fd, &syscall.SockaddrInet4{Addr: source}); err != nil {
			return fail("bind", err)
		}
	}
	err = syscall.Connect(fd, to)
	if err != nil && err != syscall.EINPROGRESS {
		return fail("connect", err)
	}
	return fd, nil
}

// processCPU is what this process has used, user and system.
func processCPU() time.Duration {
	var u syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &u); err != nil {
		return 0
	}
	return time.Duration(u.Utime.Nano() + u.Stime.Nano())
}
