package target

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"sync/atomic"
)

// Servers get ports below the ephemeral range, so that no outgoing connection takes one before its
// server has started, or while it is down.
const (
	firstPort = 7000
	ports     = 3000
)

var (
	portOffset = rand.Uint32N(ports) //nolint:gosec // only keeps two benches apart
	portsTried atomic.Uint32
)

// FreeAddress returns a loopback address whose port is free. Successive calls return different ones.
func FreeAddress() (string, error) {
	var err error
	for range ports {
		address := fmt.Sprintf("127.0.0.1:%d", firstPort+(portOffset+portsTried.Add(1))%ports)
		var l net.Listener
		if l, err = net.Listen("tcp4", address); err == nil {
			return address, l.Close()
		}
	}
	return "", errors.Join(fmt.Errorf("target: no port from %d to %d is free", firstPort, firstPort+ports-1), err)
}
