package agent

import (
	"net"
	"testing"
)

// firstFree assigns the lowest free port from 40000 on.
type firstFree map[int]bool

type assigned struct {
	net.Listener
	port int
	used firstFree
}

func (l assigned) Addr() net.Addr { return &net.TCPAddr{Port: l.port} }
func (l assigned) Close() error   { delete(l.used, l.port); return nil }

func (used firstFree) listen(_, _ string) (net.Listener, error) {
	port := 40000
	for used[port] {
		port++
	}
	used[port] = true
	return assigned{port: port, used: used}, nil
}

func TestPeerListenerLeavesTheGossipPortFree(t *testing.T) {
	for _, c := range []struct {
		peer, gossip string
		want         int
	}{
		{"127.0.0.1:0", "127.0.0.1:40000", 40001},
		{"127.0.0.1:0", "127.0.0.1:7946", 40000},
		{"127.0.0.2:40000", "127.0.0.1:40000", 40000},
	} {
		used := firstFree{}
		if _, err := listenForPeers(used.listen, c.peer, c.gossip); err != nil || len(used) != 1 || !used[c.want] {
			t.Errorf("%+v: the ports in use are %v, error %v", c, used, err)
		}
	}
}
