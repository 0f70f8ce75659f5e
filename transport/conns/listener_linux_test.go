package conns

import (
	"net"
	"syscall"
	"testing"

	"github.com/rookery-im/rookery/internal/limits"
	"github.com/rookery-im/rookery/transport/poll"
)

func TestKernelHoldsLittleForWhoDoesNotRead(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	deaf, err := net.Dial("tcp", l.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer deaf.Close()
	conn, err := wrap(l).Accept()
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	raw, err := conn.(*net.TCPConn).SyscallConn()
	if err != nil {
		t.Fatal(err)
	}
	var wrote error
	if err := raw.Control(func(fd uintptr) { _, wrote = syscall.Write(int(fd), make([]byte, 16<<20)) }); err != nil || wrote != nil {
		t.Fatal(err, wrote)
	}
	if held := poll.Unsent(conn); held == 0 || held > 2*limits.Unsent {
		t.Errorf("the kernel holds %d bytes", held)
	}
}
