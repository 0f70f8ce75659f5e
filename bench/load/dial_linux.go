package load

import (
	"net/netip"
	"os"
	"syscall"
	"time"

	"github.com/rookery-im/rookery/bench/load/endpoint"
)

// bindNoPort has the kernel choose the source port at connect, when the other
// end is known, so that many connections share one (IP_BIND_ADDRESS_NO_PORT).
const bindNoPort = 24

func socketAddress(ip netip.Addr, port uint16) (family int, address syscall.Sockaddr) {
	if ip.Is4() {
		return syscall.AF_INET, &syscall.SockaddrInet4{Port: int(port), Addr: ip.As4()}
	}
	return syscall.AF_INET6, &syscall.SockaddrInet6{Port: int(port), Addr: ip.As16()}
}

// bindSource binds a socket to the source address. It does nothing if source is the zero Addr.
func bindSource(fd int, source netip.Addr) error {
	if !source.IsValid() {
		return nil
	}
	if err := syscall.SetsockoptInt(fd, syscall.IPPROTO_IP, bindNoPort, 1); err != nil {
		return err
	}
	_, from := socketAddress(source, 0)
	return syscall.Bind(fd, from)
}

// dial starts a non-blocking connect. The socket accepts writes once the connection is established.
func dial(target *endpoint.Endpoint, source netip.Addr) (int, error) {
	family, to := socketAddress(target.IP.Addr(), target.IP.Port())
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
	if err := bindSource(fd, source); err != nil {
		return fail("bind", err)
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
