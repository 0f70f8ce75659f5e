//go:build linux

package harness

import (
	"fmt"
	"net"
	"sync"
	"testing"
)

// A server keeps its port while it is down, so the kernel must not hand that port to anyone else.
// The tests therefore use ports below the ephemeral range, and each test process takes a block of
// its own, which it reserves by listening on the block's first port.
const (
	firstPort = 12000
	endPort   = 32000
	blockSize = 1000
)

var ports struct {
	sync.Mutex
	reserved  []net.Listener // open until the process ends
	next, end int
}

// FreeAddress returns a loopback address that is free, and that no other test will get.
func FreeAddress(t *testing.T) string {
	t.Helper()
	ports.Lock()
	defer ports.Unlock()
	for {
		if ports.next == ports.end {
			reserveBlock(t)
		}
		address := loopback(ports.next)
		ports.next++
		if l, err := net.Listen("tcp", address); err == nil {
			l.Close()
			return address
		}
	}
}

func reserveBlock(t *testing.T) {
	t.Helper()
	for first := firstPort; first < endPort; first += blockSize {
		if l, err := net.Listen("tcp", loopback(first)); err == nil {
			ports.reserved = append(ports.reserved, l)
			ports.next, ports.end = first+1, first+blockSize
			return
		}
	}
	t.Fatalf("no block of ports between %d and %d is free", firstPort, endPort)
}

func loopback(port int) string { return fmt.Sprintf("127.0.0.1:%d", port) }
