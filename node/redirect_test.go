package node

import (
	"errors"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/rookery-im/rookery/node/internal/redirect"
)

// A long drain can be ended, and a long shutdown still answers the clients that have not left yet.
func TestLongDrain(t *testing.T) {
	const clients = 100
	n := start(t, func(c *Config) { c.HelloTimeout, c.Loops = time.Hour, 1 })
	n.drain.destinations = func() redirect.Cluster {
		return redirect.Cluster{Nodes: []redirect.Node{{URL: "ws://other"}}, AcceptRate: 0.01, Stated: true}
	}
	var reading sync.WaitGroup
	var closers []func() error
	named := make(chan string, clients)
	for range clients {
		c, r := openWebSocket(t, n, "/v1/ws")
		closers = append(closers, c.Close)
		reading.Go(func() {
			if goAway, err := r.ReadString('}'); err == nil {
				named <- goAway
			}
			_ = c.Close()
		})
	}
	sessionsAre := func(want int) {
		t.Helper()
		n.loops.await(time.Now().Add(time.Minute), func(l *loop) bool { return l.sessions.Len() <= want })
	}
	n.loops.await(time.Now().Add(time.Minute), func(l *loop) bool { return l.sessions.Len() == clients })

	ended := make(chan error)
	go func() {
		_, err := n.drain.empty()
		ended <- err
	}()
	if goAway := <-named; !strings.Contains(goAway, "ws://other") {
		t.Errorf("a client got %q", goAway)
	}
	if err := n.drain.undrain(); err != nil {
		t.Errorf("undrain: %v", err)
	}
	if err := <-ended; err == nil || err.Error() != errUndrained.Error() {
		t.Errorf("after undrain: %v", err)
	}

	sessionsAre(clients - redirect.First)
	go func() { ended <- n.Drain() }()
	sessionsAre(clients - 2*redirect.First)
	response, err := http.Get("http://" + n.Addr() + "/servingz")
	if err != nil {
		t.Fatalf("a new connection during the drain: %v", err)
	}
	_ = response.Body.Close()
	http.DefaultClient.CloseIdleConnections()
	if left, err := n.drain.left(); response.StatusCode != http.StatusServiceUnavailable || left.Sessions == 0 || !left.Stopping {
		t.Errorf("during the drain: /servingz is %d, with %+v, %v", response.StatusCode, left, err)
	}
	if err := n.drain.undrain(); err == nil || err.Error() != errStopping.Error() {
		t.Errorf("undrain during a shutdown: %v", err)
	}

	for _, end := range closers {
		_ = end()
	}
	if err := <-ended; err != nil {
		t.Errorf("drain: %v", err)
	}
	reading.Wait()
}

// startWithClient returns a node that has one session, and a channel that gets its goAway.
func startWithClient(t *testing.T, destinations func() redirect.Cluster) (*Node, <-chan string) {
	n := start(t, func(c *Config) { c.HelloTimeout, c.Loops = time.Hour, 1 })
	n.drain.destinations = destinations
	return n, addClient(t, n, 1)
}

func addClient(t *testing.T, n *Node, sessions int) <-chan string {
	c, r := openWebSocket(t, n, "/v1/ws")
	goAway := make(chan string, 1)
	go func() {
		frame, _ := r.ReadString('}')
		_ = c.Close()
		goAway <- frame
	}()
	n.loops.await(time.Now().Add(time.Minute), func(l *loop) bool { return l.sessions.Len() == sessions })
	return goAway
}

func awaitReason(t *testing.T, n *Node, why string) {
	t.Helper()
	n.loops.await(time.Now().Add(time.Minute), func(*loop) bool { return n.drain.reason() != nil && n.drain.whyWaiting() == why })
	if left, err := n.drain.left(); left.Waiting != why {
		t.Fatalf("the drain reports %+v, %v", left, err)
	}
}

// A shutdown keeps even a single client for which no node has room, until one has.
func TestDrainWaitsForRoom(t *testing.T) {
	var connections atomic.Int64
	connections.Store(10)
	n, goAway := startWithClient(t, func() redirect.Cluster {
		return redirect.Cluster{Nodes: []redirect.Node{{URL: "ws://other", Connections: int(connections.Load()), MaxConnections: 10}}, AcceptRate: 200}
	})
	ended := make(chan error)
	go func() { ended <- n.Drain() }()

	awaitReason(t, n, waitsForRoom)
	if n.drain.closing.Load() {
		t.Error("the node accepts no REST call of its remaining client")
	}
	connections.Store(9)
	if frame, err := <-goAway, <-ended; !strings.Contains(frame, "ws://other") || err != nil {
		t.Errorf("the client got %q, and the drain %v", frame, err)
	}
}

// The operator learns of clients that have nowhere to go.
func TestDrainWarnsOfClientsWithoutANode(t *testing.T) {
	for want, nodes := range map[string][]redirect.Node{
		"no other node":               nil,
		"1 clients were disconnected": {{URL: "ws://other", Connections: 10, MaxConnections: 10}},
	} {
		n, goAway := startWithClient(t, func() redirect.Cluster { return redirect.Cluster{Nodes: nodes, AcceptRate: 200} })
		n.drain.limit = time.Second
		if left, err := n.drain.empty(); !strings.Contains(left.Warning, want) || !strings.Contains(<-goAway, "goAway") {
			t.Errorf("got %+v, %v; want %q", left, err, want)
		}
		if err := n.Drain(); err != nil {
			t.Error(err)
		}
	}
}

// Until a load balancer has noticed the drain, it sends clients here, and would send back those that leave.
func TestDrainWaitsForTheBalancer(t *testing.T) {
	for _, sharesURL := range []bool{true, false} {
		to := redirect.Cluster{Nodes: []redirect.Node{{URL: "ws://other"}}, OwnURL: "ws://own", AcceptRate: 200}
		if sharesURL {
			to.OwnURL = "ws://other"
		}
		n, first := startWithClient(t, func() redirect.Cluster { return to })
		if !sharesURL {
			_ = n.servingClients()
		}
		n.drain.expectBalancer()
		n.drain.drained.Store(true)
		if !n.drain.balancer.mayStillSendClients() {
			t.Fatalf("shares its URL %v: the node expects no balancer", sharesURL)
		}

		n.drain.balancer.noticesBy.Store(new(time.Now().Add(time.Hour)))
		ended := make(chan error)
		go func() {
			_, err := n.drain.empty()
			ended <- err
		}()
		awaitReason(t, n, waitsForBalancer)
		second := addClient(t, n, 2)
		if left, _ := n.drain.left(); left.Sessions != 2 || n.servingClients() == nil {
			t.Errorf("during the wait: %+v, and /servingz says %v", left, n.servingClients())
		}

		// The next drain is short.
		if err := errors.Join(n.drain.undrain(), <-ended); err == nil || err.Error() != errUndrained.Error() {
			t.Errorf("undrain: %v", err)
		}
		n.drain.limit = 3 * time.Second
		if err := n.Drain(); err != nil || !strings.Contains(<-first, "ws://other") || !strings.Contains(<-second, "ws://other") {
			t.Errorf("the clients were not sent to the other node: %v", err)
		}
	}
}

// A node may have millions of sessions, so it ends a bounded number in each round, even when its time is up.
func TestRedirectTakesManyRounds(t *testing.T) {
	const clients = closedPerRound + 10
	n := start(t, func(c *Config) { c.HelloTimeout, c.Loops, c.Conns.Unauthenticated = time.Hour, 1, 2*clients })
	t.Cleanup(func() { _ = n.Drain() })
	for range clients {
		c, _ := openWebSocket(t, n, "/v1/ws")
		t.Cleanup(func() { _ = c.Close() })
	}
	n.loops.await(time.Now().Add(time.Minute), func(l *loop) bool { return l.sessions.Len() == clients })

	batches := 0
	n.loops.redirectClients(time.Now(), func() redirect.Cluster { batches++; return n.destinations() }, &redirect.Transit{}, always)
	n.loops.await(time.Now().Add(time.Minute), func(l *loop) bool { return l.sessions.Len() == 0 })
	if left, err := n.drain.left(); batches != 2 || left.Sessions != 0 {
		t.Errorf("after %d batches: %+v, %v", batches, left, err)
	}
}
