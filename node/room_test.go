package node

import (
	"errors"
	"net"
	"net/http"
	"testing"

	"github.com/rookery-im/rookery/cluster/control"
	"github.com/rookery-im/rookery/cluster/route"
	"github.com/rookery-im/rookery/internal/testing/waittest"
)

// A full node leaves its load balancer while another has room, and returns when none has.
func TestFullNodeYieldsToOneWithRoom(t *testing.T) {
	t.Parallel()
	defer http.DefaultClient.CloseIdleConnections()
	const places = 4
	w := &testCluster{t: t}
	small := func(c *Config) { c.Connections, c.HelloTimeout = places, testTimeout }
	one, two := w.start(t.TempDir(), small), w.start(t.TempDir(), small)
	defer w.end(two, one)
	w.until(two, "it is not ready", ready(2))

	var open []net.Conn
	closeAll := func() {
		for _, c := range open {
			_ = c.Close()
		}
	}
	defer closeAll()
	fill := func(n *Node) {
		waittest.Until(t, "the node serves", func() bool { return n.serving() == nil })
		for range places {
			c, _ := openWebSocket(t, n, "/v1/ws")
			open = append(open, c)
		}
	}

	fill(one)
	waittest.Until(t, "the full node yields", func() bool { return errors.Is(one.servingClients(), errFull) })
	if status, text := w.admin(one, "GET", "/servingz"); status != http.StatusServiceUnavailable {
		t.Errorf("on the admin address: %d %s", status, text)
	}
	fill(two)
	waittest.Until(t, "both full nodes pass", func() bool { return one.servingClients() == nil && two.servingClients() == nil })
}

// A node that yields to a gateway which its balancer cannot use would leave the balancer without any.
func TestWhichGatewayHasRoom(t *testing.T) {
	gateway := func(number uint16, name, url string) control.Member {
		return control.Member{Number: number, Node: name, Clients: url, Roles: []string{control.RoleGateway}, State: control.Ready}
	}
	free, full := route.Load{Connections: 5, MaxConnections: 1000}, route.Load{Connections: 995, MaxConnections: 1000}
	for name, c := range map[string]struct {
		secondURL string
		loads     map[uint16]route.Load
		want      bool
	}{
		"one behind the same balancer":           {"wss://eu", map[uint16]route.Load{2: free}, true},
		"one without a limit":                    {"wss://eu", map[uint16]route.Load{2: {Connections: 5}}, true},
		"any, if no URL is shared":               {"wss://asia", map[uint16]route.Load{2: full, 3: free}, true},
		"not one behind another balancer":        {"wss://eu", map[uint16]route.Load{2: full, 3: free}, false},
		"not one that is down or drains":         {"wss://eu", map[uint16]route.Load{3: free}, false},
		"not one that lacks a file":              {"wss://eu", map[uint16]route.Load{2: {MaxConnections: 1}}, false},
		"not the node itself, by its old report": {"wss://eu", map[uint16]route.Load{1: free}, false},
	} {
		v := &control.View{Members: []control.Member{gateway(1, "self", "wss://eu"), gateway(2, "second", c.secondURL), gateway(3, "third", "wss://us")}}
		if got := anotherHasRoom(route.Loads{ByNode: c.loads}, v, "self"); got != c.want {
			t.Errorf("%s: %v", name, got)
		}
	}
}
