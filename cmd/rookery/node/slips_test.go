package node

import (
	"errors"
	"net"
	"net/http"
	"strings"
	"testing"

	"github.com/rookery-im/rookery/cluster/agent"
	"github.com/rookery-im/rookery/cluster/control"
)

func hasJoined(n *Node) bool {
	select {
	case <-n.Joined():
		return true
	default:
		return false
	}
}

// Links may listen on another IP address than gossip, as on a machine with two networks.
func TestPeerHostIsAdvertised(t *testing.T) {
	t.Parallel()
	l, err := net.Listen("tcp", "127.0.0.2:0")
	if err != nil {
		t.Skipf("no second loopback address: %v", err)
	}
	_ = l.Close()
	w := &testCluster{t: t}
	one := w.start(t.TempDir(), func(c *Config) { c.Place.Peer = "127.0.0.2:0" })
	two := w.start(t.TempDir(), nil)
	m, _ := w.until(two, "it does not join", ready(2)).Member(1)
	if !strings.HasPrefix(m.Peer, "127.0.0.2:") || !strings.HasPrefix(m.Gossip, "127.0.0.1:") {
		t.Errorf("peer %s, gossip %s", m.Peer, m.Gossip)
	}
	if !hasJoined(one) || !hasJoined(two) {
		t.Error("a member has not joined")
	}
	w.end(two, one)
}

// The first node loses its disk and is started with the same settings.
func TestFirstNodeWithEmptyDirectory(t *testing.T) {
	// Not parallel: another test could take the port between the two starts.
	defer http.DefaultClient.CloseIdleConnections()
	w := &testCluster{t: t}
	data := t.TempDir()
	one, two := w.start(t.TempDir(), nil), w.start(data, nil)
	w.until(two, "it does not join", ready(2))
	w.end(two, one)

	empty := w.start(t.TempDir(), func(c *Config) { c.Place.Gossip, c.Place.Join = w.seed, nil })
	w.until(empty, "it creates no cluster", ready(1))
	two = w.start(data, nil)
	w.until(empty, "it stays ready", func(*control.View) bool { return errors.Is(empty.Ready(), agent.ErrDisplaced) })
	if code, text := w.admin(empty, "GET", "/v1/status"); code != http.StatusServiceUnavailable || !strings.Contains(text, one.dir.Node()) {
		t.Errorf("status: %d %s", code, text)
	}
	for _, path := range []string{"/v1/ws", "/v1/nodes", "/v1/messages"} {
		r, err := http.Get("http://" + empty.Addr() + path)
		if err != nil {
			t.Fatal(err)
		}
		_ = r.Body.Close()
		if r.StatusCode != http.StatusServiceUnavailable {
			t.Errorf("%s: %s", path, r.Status)
		}
	}
	if err := two.agent.Displaced(); err != nil {
		t.Errorf("the old member: %v", err)
	}
	w.end(two)

	late := w.start(t.TempDir(), func(c *Config) { c.Place.Join = []string{"127.0.0.1:1"} })
	if hasJoined(late) {
		t.Error("a node whose seed is silent has joined")
	}
	w.end(late, empty)
}
