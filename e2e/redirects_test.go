//go:build e2e

package e2e

import (
	"fmt"
	"strings"
	"syscall"
	"testing"
)

// A node stops. A watcher never sees its client offline that reconnects elsewhere, and does see the one that stays away.
func TestClusterHidesRedirects(t *testing.T) {
	c := startCluster(t, 3, "--shards=8")
	tokens := c.people(1, "watcher", "returns", "leaves")
	stopping, other := c.nodes[0], c.nodes[1]
	returns, leaves := stopping.listener(tokens["returns/1"]), stopping.listener(tokens["leaves/1"])
	watcher := other.listener(tokens["watcher/1"])
	watcher.write(`{"ref":2,"watch":{"users":["returns","leaves"]}}`)
	watcher.expectPresence(true)
	watcher.expectPresence(true)

	if err := stopping.process.Process.Signal(syscall.SIGTERM); err != nil {
		t.Fatal(err)
	}
	for _, l := range []*listener{returns, leaves} {
		l.expect("goAway")
		_ = l.conn.CloseNow()
	}
	back := other.listener(tokens["returns/1"])
	defer back.conn.CloseNow()

	shown := watcher.expect("presence")
	if shown.Presence.User != "leaves" || shown.Presence.Online {
		t.Errorf("the watcher got %s", shown.text)
	}
}

// A node that starts again at once takes its shards back, and the next one to stop gives its own away.
// The backend still hears of each redirected client that stays away.
func TestClusterReportsThoseWhoStayAway(t *testing.T) {
	r := newEventReceiver(t, 1000)
	c := startCluster(t, 3, append(r.flags, "--webhook-events=user.offline")...)
	var users []string
	for i := range 16 { // some in each shard
		users = append(users, fmt.Sprint("user", i))
	}
	node := c.nodes[1]
	for _, token := range c.people(1, users...) {
		l := node.listener(token)
		go func() { _, _ = l.next("none") }() // it answers the close frame, and ends with that
	}

	node.stop()
	node.restart()
	c.nodes[2].stop()
	r.awaitEvents(len(users))
	for _, user := range users {
		if events := strings.Join(r.events(), ""); !strings.Contains(events, `"`+user+`"`) {
			t.Errorf("%s is not among %s", user, events)
		}
	}
}

// An upgrade with Helm stops all old gateways at once. A client that is sent to another of them is refused, and backs off.
func TestClusterSendsNoClientToAStoppingGateway(t *testing.T) {
	c := startCluster(t, 3, "--shards=4")
	gateways := []*server{c.add("--roles", "gateway"), c.add("--roles", "gateway")}
	users := []string{"anna", "bert", "carl", "dora"} // two on each, because one client is offered only three nodes
	tokens := c.people(1, users...)
	var clients []*listener
	for i, user := range users {
		clients = append(clients, gateways[i%2].listener(tokens[user+"/1"]))
	}
	for i, g := range gateways {
		g.awaitListed(tokens["anna/1"], gateways[1-i], true)
	}

	for _, g := range gateways {
		if err := g.process.Process.Signal(syscall.SIGTERM); err != nil {
			t.Fatal(err)
		}
	}
	for i, l := range clients {
		if told := l.expect("goAway").text; strings.Contains(told, gateways[1-i%2].address) {
			t.Errorf("a client was told %s", told)
		}
		_ = l.conn.CloseNow()
	}
}
