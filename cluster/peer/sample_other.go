//go:build !linux

package peer

import "net"

func countPackets(net.Conn) (sent, lost uint32, ok bool) { return 0, 0, false }
