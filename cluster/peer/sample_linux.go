package peer

import (
	"net"

	"golang.org/x/sys/unix"
)

// countPackets returns how many data packets a connection has sent and lost. A retransmission that the
// receiver has reported as a duplicate was due to a late acknowledgement, and does not count as a loss.
func countPackets(conn net.Conn) (sent, lost uint32, ok bool) {
	tcp, isTCP := conn.(*net.TCPConn)
	if !isTCP {
		return 0, 0, false
	}
	raw, err := tcp.SyscallConn()
	if err != nil {
		return 0, 0, false
	}
	_ = raw.Control(func(fd uintptr) { // Control fails on a closed connection, which leaves ok false
		if info, err := unix.GetsockoptTCPInfo(int(fd), unix.IPPROTO_TCP, unix.TCP_INFO); err == nil {
			sent, lost, ok = info.Data_segs_out, info.Total_retrans-info.Dsack_dups, true
		}
	})
	return sent, lost, ok
}
