package redirect

import (
	"sync"
	"time"
)

const (
	// transitPeriod is longer than a client usually needs to reconnect and to show in its new node's report.
	transitPeriod = reportDelay * 3 / 2
	// longestTransit is the same for a client on a slow network, or on a busy device.
	longestTransit = 10 * time.Second
)

// Transit follows the clients that a node has sent away, until the other nodes report them.
// The Paces of all its loops share one, so any goroutine may call it. The zero value is ready for use.
type Transit struct {
	mu sync.Mutex

	room       map[string]int   // by URL: this node's part of what the last reports leave free
	quotas     map[string]quota // by URL
	observedAt time.Time

	// A client takes room for the period in which it left, and for the next.
	current, previous period

	missing   bool // most clients of the last periods have not arrived
	overflows int  // clients that had to leave although no node had room
}

// quota is the room that a URL had when no client was on its way there, less the clients sent since.
// Unlike the reports, it counts a client however late that arrives.
type quota struct {
	left   int
	usedAt time.Time
}

type period struct {
	began              time.Time
	nodes, connections int // of the destinations, when it began

	sent   map[string]int // by URL
	prompt int            // those of sent who were not told to wait
}

// observe takes the latest reports of a cluster that has a destination.
func (t *Transit) observe(now time.Time, c Cluster) {
	t.mu.Lock()
	defer t.mu.Unlock()

	t.room, t.observedAt = c.roomByURL(), now
	t.renewQuotas()
	if now.Sub(t.current.began) < transitPeriod {
		return
	}

	next := period{began: now, nodes: len(c.Nodes), connections: c.connections(), sent: map[string]int{}}
	// Those who arrived in the period that ends have left in it, or in the one before.
	expected, arrived := min(t.previous.prompt, t.current.prompt), next.connections-t.current.connections
	countsCompare := next.nodes == t.current.nodes && !c.Uncounted
	t.missing = countsCompare && expected > 0 && arrived < expected/2
	t.previous, t.current = t.current, next
}

func (t *Transit) renewQuotas() {
	if t.quotas == nil {
		t.quotas = map[string]quota{}
	}
	for url, free := range t.room {
		if t.observedAt.Sub(t.quotas[url].usedAt) >= longestTransit {
			t.quotas[url] = quota{left: free}
		}
	}
}

func (t *Transit) roomAt(url string) int {
	return min(t.room[url]-t.previous.sent[url]-t.current.sent[url], t.quotas[url].left)
}

func (t *Transit) hasRoomAt(url string) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.roomAt(url) > 0
}

// depart records a client that leaves for a URL.
func (t *Transit) depart(url string, wait time.Duration) {
	t.mu.Lock()
	defer t.mu.Unlock()

	if t.roomAt(url) <= 0 {
		t.overflows++
	}
	t.quotas[url] = quota{left: t.quotas[url].left - 1, usedAt: t.observedAt}
	t.current.sent[url]++
	if wait <= noWait {
		t.current.prompt++
	}
}

// Full reports whether there are other nodes, and none has room for another client.
func (t *Transit) Full() bool {
	t.mu.Lock()
	defer t.mu.Unlock()

	for url := range t.room {
		if t.roomAt(url) > 0 {
			return false
		}
	}
	return len(t.room) > 0
}

// Missing reports whether most of the clients that left lately have not arrived at the other nodes.
func (t *Transit) Missing() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.missing
}

// Overflows returns how many clients had to leave although no node had room, because the time was up.
func (t *Transit) Overflows() int {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.overflows
}
