package redirect

import (
	"cmp"
	"slices"
	"strconv"
	"testing"
	"time"
)

// model is a cluster that works off a queue of hellos, and whose reports arrive late.
type model struct {
	Cluster
	clients  int           // of each draining node
	capacity float64       // hellos a second; 0 for any number
	usual    time.Duration // a hello's time without a queue
	limit    time.Duration
	gap      time.Duration // in the heartbeats, after the first batch
	noisy    bool          // see noise
	lost     bool          // no client arrives
	late     time.Duration // how long a client takes to arrive
}

type outcome struct {
	took, longestWait, longestQueue time.Duration
	got                             []int // by node
	early                           int   // clients that left before the time was up
}

func nodesWith(connections ...int) (nodes []Node) {
	for i, n := range connections {
		nodes = append(nodes, Node{URL: strconv.Itoa(i), Connections: n})
	}
	return nodes
}

// report returns what the nodes say in the given state.
func (m model) report(queue time.Duration, got []int) Cluster {
	c := m.Cluster
	c.AcceptRate, c.DataNodes, c.Nodes = cmp.Or(c.AcceptRate, 200), cmp.Or(c.DataNodes, 3), slices.Clone(c.Nodes)
	for i := range c.Nodes {
		if !m.lost || m.usual > 0 {
			c.Nodes[i].HelloTime = cmp.Or(m.usual, 4*time.Millisecond) + queue
		}
		if !m.lost {
			c.Nodes[i].Connections += got[i]
		}
	}
	return c
}

// drain runs one node's drain. The other draining nodes do the same.
func (m model) drain() outcome {
	start, drains := time.Unix(1e9, 0), max(1, m.Drains)
	limit := cmp.Or(m.limit, 30*time.Minute)
	p := NewPace(start, start.Add(limit), 0, 1, &Transit{})
	o := outcome{got: make([]int, len(m.Nodes))}
	reports := slices.Repeat([]Cluster{m.report(0, o.got)}, int((800*time.Millisecond+m.late)/Every))
	var queue time.Duration

	for left := m.clients; left > 0; o.took += Every {
		c := reports[0]
		if o.took > 0 && o.took <= m.gap {
			c.Nodes = nil
		}
		for p.Begin(start.Add(o.took), c, left); left > 0 && p.Due(); left-- {
			wait, alternates := p.Next()
			if o.took < limit {
				o.early++
			}
			o.longestWait = max(o.longestWait, wait)
			if len(alternates) > 0 {
				o.got[alternates[0][0]-'0'] += drains
			}
			if m.capacity > 0 {
				queue += time.Duration(float64(drains) * float64(time.Second) / m.capacity)
			}
		}
		queue = max(0, queue-Every)
		o.longestQueue = max(o.longestQueue, queue)
		reports = append(reports[1:], m.report(queue+m.noise(o.took), o.got))
	}
	return o
}

// noise is what other work adds to a hello on a busy machine: usually a little, nothing for a lucky one,
// and much during a garbage collection.
func (m model) noise(at time.Duration) time.Duration {
	switch inCycle := at % (4 * time.Second); {
	case !m.noisy, inCycle > 3900*time.Millisecond:
		return 0
	case inCycle > time.Second && inCycle < 1900*time.Millisecond:
		return 100 * time.Millisecond
	}
	return 20 * time.Millisecond
}

// A drain uses most of what a cluster of any size can take, alone or beside others, and builds no long queue.
func TestRateFollowsTheCluster(t *testing.T) {
	two := Cluster{Nodes: nodesWith(0, 0)}
	for name, m := range map[string]model{
		"small":        {Cluster: two, clients: 10_000, capacity: 100},
		"large":        {Cluster: two, clients: 1_000_000, capacity: 5000},
		"distant":      {Cluster: two, clients: 100_000, capacity: 1000, usual: 80 * time.Millisecond},
		"noisy":        {Cluster: two, clients: 100_000, capacity: 1000, noisy: true},
		"ten together": {Cluster: Cluster{Nodes: two.Nodes, Drains: 10}, clients: 10_000, capacity: 1000},
	} {
		o := m.drain()
		used := float64(m.clients*max(1, m.Drains)) / o.took.Seconds() / m.capacity
		t.Logf("%s: %.0f%% of the capacity, %+v", name, 100*used, o)
		if used < 0.5 || o.longestQueue > time.Second || o.longestWait > time.Second {
			t.Errorf("%s is too slow or too fast", name)
		}
	}
}

// Settings and time bound the rate. Only clients who leave faster than they can return are told to wait.
func TestBoundsOfTheRate(t *testing.T) {
	const second = time.Second
	two := nodesWith(0, 0)
	stated := Cluster{Nodes: two, Stated: true}
	for name, c := range map[string]struct {
		model
		takes, wait time.Duration
	}{
		"few":                   {model{Cluster: Cluster{Nodes: two}, clients: First}, 0, 0},
		"a stated accept-rate":  {model{Cluster: stated, clients: 40_000}, 100 * second, 0},
		"shared by four drains": {model{Cluster: Cluster{Nodes: two, Stated: true, Drains: 4}, clients: 10_000}, 100 * second, 0},
		"all go to one node":    {model{Cluster: Cluster{Nodes: nodesWith(0, 30_000), Stated: true}, clients: 20_000}, 100 * second, 0},
		"one data node":         {model{Cluster: Cluster{Nodes: two, Stated: true, DataNodes: 1}, clients: 20_000}, 100 * second, 0},
		"always overloaded":     {model{Cluster: Cluster{Nodes: two, Overloaded: true}, clients: 1020}, 50 * second, 0},
		"overloaded for long":   {model{Cluster: Cluster{Nodes: two, Overloaded: true}, clients: 100_000}, 30 * time.Minute, 0},
		"little time":           {model{Cluster: stated, clients: 40_000, limit: 10 * second}, 10 * second, 15 * second},
		"alone":                 {model{clients: 1020}, 0, 6 * second},
		"a gap in heartbeats":   {model{Cluster: stated, clients: 40_000, gap: 3 * second}, 108 * second, 0},
		"the others stop":       {model{Cluster: stated, clients: 40_000, gap: time.Hour}, 5 * second, 16 * second},
	} {
		if o := c.drain(); (o.took-c.takes).Abs() > second/2 || (o.longestWait-c.wait).Abs() > second/100 {
			t.Errorf("%s: took %v, and a client waits %v", name, o.took, o.longestWait)
		}
	}
}

// Hellos that have become slower for another reason must not hold a drain at its least rate.
func TestRateLearnsANewUsualTime(t *testing.T) {
	r, now := rate{perSecond: leastRate, usual: time.Millisecond}, time.Unix(1e9, 0)
	for range 20 * time.Second / Every {
		now = now.Add(Every)
		r.follow(now, Cluster{Nodes: []Node{{HelloTime: 100 * time.Millisecond}}}, leastRate)
	}
	if r.perSecond < 10*leastRate {
		t.Errorf("%+v", r)
	}
}

// The nodes end as equal as they can, so that none holds over 1.5 shares in a rolling restart of three.
func TestClientsGoWhereThereIsRoom(t *testing.T) {
	near := func(a, b int) bool { return max(a-b, b-a) < 50 } // the reports lack the clients that are on their way
	for name, c := range map[string]struct {
		to   Cluster
		want []int
	}{
		"equal":             {Cluster{Nodes: nodesWith(1500, 1500)}, []int{750, 750}},
		"one has restarted": {Cluster{Nodes: nodesWith(1500, 0)}, []int{0, 1500}},
		"unequal":           {Cluster{Nodes: nodesWith(100, 5000, 600)}, []int{1000, 0, 500}},
		"two drains":        {Cluster{Nodes: nodesWith(1500, 0), Drains: 2, Stated: true, AcceptRate: 1000}, []int{750, 2250}},
		"one is small":      {Cluster{Nodes: []Node{{URL: "0", MaxConnections: 100}, {URL: "1", Connections: 5000}}}, []int{100, 1400}},
		"all are full":      {Cluster{Nodes: []Node{{"0", 9, 9, 0}, {"1", 7, 7, 0}}}, []int{750, 750}},
	} {
		if o := (model{Cluster: c.to, clients: 1500}).drain(); !slices.EqualFunc(o.got, c.want, near) {
			t.Errorf("%s: the nodes get %v, want %v", name, o.got, c.want)
		}
	}
}

// Clients that would be refused elsewhere stay until the time is up, and all others leave.
func TestOnlyClientsThatFitLeave(t *testing.T) {
	limited := func(url string, room int) Node { return Node{URL: url, Connections: 1000, MaxConnections: 1000 + room} }
	for name, c := range map[string]struct {
		to    Cluster
		limit time.Duration
		fit   int
	}{
		"all are full":      {Cluster{Nodes: []Node{limited("0", 0), limited("1", 0)}}, 2 * time.Minute, 0},
		"some fit":          {Cluster{Nodes: []Node{limited("0", 69), limited("1", 500)}}, 2 * time.Minute, 569},
		"behind a balancer": {Cluster{Nodes: []Node{limited("0", 300), limited("1", 0), limited("0", 0)}}, 2 * time.Minute, 300},
		"two drains":        {Cluster{Nodes: []Node{limited("0", 600)}, Drains: 2}, 2 * time.Minute, 300},
		"little time":       {Cluster{Nodes: []Node{limited("0", 69)}}, 10 * time.Second, 69},
		"all just fit":      {Cluster{Nodes: []Node{limited("0", 1999), limited("1", 1)}}, 2 * time.Minute, 2000},
	} {
		if o := (model{Cluster: c.to, clients: 2000, limit: c.limit}).drain(); o.early != c.fit || o.took > c.limit+Every {
			t.Errorf("%s: %d clients left in time, want %d; the drain took %v", name, o.early, c.fit, o.took)
		}
	}
}

// A client on a slow network needs seconds to arrive, and nobody else may get its room meanwhile.
func TestSlowClientsKeepTheirRoom(t *testing.T) {
	for _, room := range []int{8, 500} {
		to := Cluster{Nodes: []Node{{URL: "0", MaxConnections: room}}}
		if o := (model{Cluster: to, clients: 1000, limit: 2 * time.Minute, late: 7 * time.Second}).drain(); o.early != room {
			t.Errorf("%d clients left for a node with room for %d", o.early, room)
		}
	}
}

// A shutdown does not wait for room in a cluster that stops with it, nor for clients that never reconnect.
func TestShutdownDoesNotWaitInVain(t *testing.T) {
	const second, limit = time.Second, 5 * time.Minute
	small, large := []Node{{URL: "0", MaxConnections: 10}}, nodesWith(0, 0)
	for name, c := range map[string]struct {
		model
		least, most time.Duration
	}{
		"the cluster stops":           {model{Cluster: Cluster{Nodes: small, Stopping: true, NoMajority: true}}, nodesKept, 6 * second},
		"the cluster stops, has room": {model{Cluster: Cluster{Nodes: large, Stopping: true, NoMajority: true}}, 10 * second, 15 * second},
		"the cluster goes on":         {model{Cluster: Cluster{Nodes: small, Stopping: true}}, limit, limit + second},
		"the node goes on":            {model{Cluster: Cluster{Nodes: small, NoMajority: true}}, limit, limit + second},
		"nobody reconnects":           {model{Cluster: Cluster{Nodes: large, Stopping: true}, lost: true}, 14 * second, 18 * second},
		"nobody gets through":         {model{Cluster: Cluster{Nodes: large, Stopping: true, Overloaded: true}, lost: true}, 95 * second, 100 * second},
	} {
		c.clients, c.limit = 2000, limit
		if took := c.drain().took; took < c.least || took > c.most {
			t.Errorf("%s: the drain took %v", name, took)
		}
	}
}

// Clients may be unable to reach the other nodes, whose hellos are then as quick as ever.
func TestRateFallsIfClientsDoNotArrive(t *testing.T) {
	const clients = 2000
	o := model{Cluster: Cluster{Nodes: nodesWith(0, 0)}, clients: clients, lost: true, usual: time.Millisecond}.drain()
	if perSecond := clients / o.took.Seconds(); perSecond > 1.2*leastRate {
		t.Errorf("%.0f clients left in a second", perSecond)
	}
}

// Without a hello, nothing shows that the other nodes could take more.
func TestRateDoesNotRiseWithoutHellos(t *testing.T) {
	r := rate{perSecond: firstRate}
	if r.follow(time.Unix(1e9, 0), Cluster{Nodes: nodesWith(0)}, leastRate); r.perSecond != firstRate {
		t.Errorf("%+v", r)
	}
}

// A node learns of another's drain only after it has begun its own. From then on it takes half of a small node's room.
func TestRoomIsSharedWithALaterDrain(t *testing.T) {
	const clients = 1000
	now := time.Unix(1e9, 0)
	c := Cluster{Nodes: []Node{{URL: "small", MaxConnections: 400}, {URL: "large", Connections: 5000}}, AcceptRate: 200}
	p := NewPace(now, now.Add(time.Hour), 0, 1, &Transit{})
	p.Begin(now, c, clients)
	c.Drains = 2
	p.Begin(now.Add(Every), c, clients)

	got := map[string]int{}
	for range clients {
		_, alternates := p.Next()
		got[alternates[0]]++
	}
	if got["small"] != 200 {
		t.Errorf("the nodes get %v", got)
	}
}
