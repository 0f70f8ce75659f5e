//go:build linux

package cluster

import (
	"fmt"
	"strings"
	"syscall"
	"testing"

	"github.com/rookery-im/rookery/e2e/internal/harness"
)

// A node stops and redirects its two clients. A watcher sees the client that stays away go offline, but never the
// client that reconnects to another node.
func TestClusterHidesRedirects(t *testing.T) {
	c := harness.StartCluster(t, 3, "--shards=8")
	tokens := c.People(1, "watcher", "returns", "leaves")
	stopping, other := c.Nodes[0], c.Nodes[1]
	returns, leaves := stopping.Listener(tokens["returns/1"]), stopping.Listener(tokens["leaves/1"])
	watcher := other.Listener(tokens["watcher/1"])
	watcher.Write(`{"ref":2,"watch":{"users":["returns","leaves"]}}`)
	watcher.ExpectPresence(true)
	watcher.ExpectPresence(true)

	if err := stopping.Process.Process.Signal(syscall.SIGTERM); err != nil {
		t.Fatal(err)
	}
	for _, l := range []*harness.Listener{returns, leaves} {
		l.Expect("goAway")
		_ = l.Conn.CloseNow()
	}
	back := other.Listener(tokens["returns/1"])
	defer back.Conn.CloseNow()

	shown := watcher.Expect("presence")
	if shown.Presence.User != "leaves" || shown.Presence.Online {
		t.Errorf("the watcher got %s", shown.Text)
	}
}

// A node restarts at once and takes its shards back, and then another node stops and hands its shards over. The backend
// still gets user.offline for each redirected client that does not reconnect.
func TestClusterReportsThoseWhoStayAway(t *testing.T) {
	r := harness.NewEventReceiver(t, 1000)
	c := harness.StartCluster(t, 3, append(r.Flags, "--webhook-events=user.offline")...)
	var users []string
	for i := range 16 { // some in each shard
		users = append(users, fmt.Sprint("user", i))
	}
	node := c.Nodes[1]
	for _, token := range c.People(1, users...) {
		l := node.Listener(token)
		go func() { _, _ = l.Next("none") }() // it answers the close frame, and ends with that
	}

	node.Stop()
	node.Restart()
	c.Nodes[2].Stop()
	r.AwaitEvents(len(users))
	for _, user := range users {
		if events := strings.Join(r.Events(), ""); !strings.Contains(events, `"`+user+`"`) {
			t.Errorf("%s is not among %s", user, events)
		}
	}
}

// An upgrade with Helm stops all old gateways at once. A client that is sent to another of them is refused, and backs off.
func TestClusterSendsNoClientToAStoppingGateway(t *testing.T) {
	c := harness.StartCluster(t, 3, "--shards=4")
	gateways := []*harness.Server{c.Add("--roles", "gateway"), c.Add("--roles", "gateway")}
	users := []string{"anna", "bert", "carl", "dora"} // two on each, because one client is offered only three nodes
	tokens := c.People(1, users...)
	var clients []*harness.Listener
	for i, user := range users {
		clients = append(clients, gateways[i%2].Listener(tokens[user+"/1"]))
	}
	for i, g := range gateways {
		g.AwaitListed(tokens["anna/1"], gateways[1-i], true)
	}

	for _, g := range gateways {
		if err := g.Process.Process.Signal(syscall.SIGTERM); err != nil {
			t.Fatal(err)
		}
	}
	for i, l := range clients {
		if told := l.Expect("goAway").Text; strings.Contains(told, gateways[1-i%2].Address) {
			t.Errorf("a client was told %s", told)
		}
		_ = l.Conn.CloseNow()
	}
}
