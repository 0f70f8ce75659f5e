package target

import (
	"fmt"
	"math/rand/v2"
	"net"
)

// Servers get ports below the ephemeral range, so that no outgoing connection takes one before its
// server has started, or while it is down.
const (
	firstPort = 7000
	ports     = 3000
)

// Ports are a server's reserved ports. To reserve one, it listens on the next.
type Ports struct{ reservations []net.Listener }

// Release lets other benches have the ports.
func (p *Ports) Release() {
	for _, l := range p.reservations {
		_ = l.Close() // it has no connections
	}
	p.reservations = nil
}

// Reserve returns a loopback address whose port is free, and that no other bench will get.
func (p *Ports) Reserve() (string, error) {
	offset := rand.IntN(ports)
	for i := range ports / 2 {
		port := firstPort + 2*(offset+i)%ports
		reservation, err := net.Listen("tcp4", fmt.Sprintf("127.0.0.1:%d", port+1))
		if err != nil {
			continue
		}
		p.reservations = append(p.reservations, reservation)
		if l, err := net.Listen("tcp4", fmt.Sprintf("127.0.0.1:%d", port)); err == nil {
			return l.Addr().String(), l.Close()
		}
	}
	return "", fmt.Errorf("target: cannot listen on any port from %d to %d", firstPort, firstPort+ports-1)
}
