package target

import (
	"fmt"
	"math/rand/v2"
	"net"
	"slices"
)

// Servers get ports below the ephemeral range, so that no outgoing connection takes one before its
// server has started, or while it is down.
const (
	firstPort = 7000
	ports     = 3000
)

// FreeAddress returns a loopback address whose port is free, and that is not among those taken.
func FreeAddress(taken ...string) (string, error) {
	offset := rand.IntN(ports) //nolint:gosec // only keeps two benches apart
	for i := range ports {
		address := fmt.Sprintf("127.0.0.1:%d", firstPort+(offset+i)%ports)
		if slices.Contains(taken, address) {
			continue
		}
		if l, err := net.Listen("tcp4", address); err == nil {
			return address, l.Close()
		}
	}
	return "", fmt.Errorf("target: cannot listen on any port from %d to %d", firstPort, firstPort+ports-1)
}
