package node

import (
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"
)

// Clients leave at the rate that the others admit, faster only to end in time, and at once if no
// node takes them. Those who leave faster than they can return are told to wait longer.
func TestRedirectPace(t *testing.T) {
	two, none := destinations{[]string{"ws://a", "ws://b"}, 400}, destinations{nil, 200}
	const second = time.Second
	for name, c := range map[string]struct {
		clients     int
		to          destinations
		gap         time.Duration // in the heartbeats, after the first batch
		limit       time.Duration
		takes, wait time.Duration // the whole move; the longest wait of a client
	}{
		"few":                 {20, two, 0, time.Hour, 0, second},
		"many":                {40_000, two, 0, time.Hour, 100 * second, second},
		"little time":         {40_000, two, 0, 10 * second, 10 * second, 16 * second},
		"alone":               {1000, none, 0, time.Hour, 0, 6 * second},
		"a gap in heartbeats": {40_000, two, 3 * second, time.Hour, 100 * second, second},
		"the others stop":     {40_000, two, time.Hour, time.Hour, 7 * second, 16 * second},
	} {
		start := time.Unix(1e9, 0)
		p := redirectPace{until: start.Add(c.limit), share: 1, credit: redirectFirst}
		var took, longest time.Duration
		first := map[string]int{}
		for left := c.clients; ; took += redirectEvery {
			to := c.to
			if took > 0 && took <= c.gap {
				to = none
			}
			for p.refill(start.Add(took), to, left); p.credit >= 1 && left > 0; left-- {
				after, alternates := p.next(start.Add(took))
				longest = max(longest, after)
				if len(alternates) > 0 {
					first[alternates[0]]++
				}
			}
			if left == 0 {
				break
			}
		}

		if (took-c.takes).Abs() > second/4 || (longest-c.wait).Abs() > second/4 || first["ws://a"] != first["ws://b"] {
			t.Errorf("%s: took %v, a client waits %v, and they go to %v", name, took, longest, first)
		}
	}
}

// A long drain can be ended, and a long shutdown still answers the clients that have not moved yet.
func TestLongDrain(t *testing.T) {
	const clients = 100
	n := start(t, func(c *Config) { c.HelloTimeout, c.Loops = time.Hour, 1 })
	n.drain.destinations = func() destinations { return destinations{[]string{"ws://other"}, 0.01} }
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

	sessionsAre(clients - redirectFirst)
	go func() { ended <- n.Drain() }()
	sessionsAre(clients - 2*redirectFirst)
	response, err := http.Get("http://" + n.Addr() + "/servingz")
	if err != nil {
		t.Fatalf("a new connection during the move: %v", err)
	}
	_ = response.Body.Close()
	http.DefaultClient.CloseIdleConnections()
	if left, err := n.drain.left(); response.StatusCode != http.StatusServiceUnavailable || left.Sessions == 0 || !left.Stopping {
		t.Errorf("during the move: /servingz is %d, with %+v, %v", response.StatusCode, left, err)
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
