package control

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"slices"
	"testing"

	"google.golang.org/protobuf/proto"

	"github.com/rookery-im/rookery/internal/domain/feature"
	"github.com/rookery-im/rookery/internal/domain/limits"
)

const largeNodes, largeShards = 1000, 4096

// largeCluster drives the meta group of a cluster whose members exist only as rows.
type largeCluster struct {
	*node
	zones, joined int
}

func (l *largeCluster) must(err error) {
	l.t.Helper()
	if err != nil {
		l.t.Fatal(err)
	}
}

// describe returns member i, which gets the number i.
func (l *largeCluster) describe(i int) Member {
	m := member(i)
	m.Zone, m.Supports = fmt.Sprint("zone-", i%l.zones), feature.Newest
	return m
}

// elect replaces the leader by one that has only the stored rows.
func (l *largeCluster) elect() {
	c, err := New(Config{Store: l.rows, Cluster: clusterID, Self: l.describe(1), Shards: largeShards, Level: feature.Newest})
	l.must(err)
	l.c, l.term = c, l.term+1
	c.Attach(l.node)
	l.lead()
}

func (l *largeCluster) join(n int) {
	for range n {
		l.joined++
		l.c.Admit(l.describe(l.joined), func(_ Member, err error) { l.must(err) })
		l.c.MarkReady(member(l.joined).Node, l.must)
	}
}

// change commits some operations, checks the placement, and returns how many replicas moved.
func (l *largeCluster) change(name string, operations func()) (moved int) {
	before := l.c.View()
	l.sent = 0
	operations()
	l.commit()
	v := l.c.View()
	for g, replicas := range v.Replicas {
		for _, n := range replicas {
			if !slices.Contains(before.Replicas[g], n) {
				moved++
			}
		}
	}
	l.t.Logf("%-20s %5d replicas moved; the fullest node has %4d; %d kB sent", name, moved, l.check(v), l.sent/1000)
	return moved
}

// check tests the rules of placement, and returns the replicas of the fullest node.
func (l *largeCluster) check(v *View) (fullest int) {
	holds, leads := make([]int, l.joined+1), make([]int, l.joined+1)
	for _, replicas := range v.Replicas {
		leads[replicas[0]]++
		for _, n := range replicas {
			holds[n]++
		}
	}
	byZone, leaders := map[string][]int{}, []int{}
	for _, m := range v.Members {
		if m.State == Ready {
			byZone[m.Zone], leaders = append(byZone[m.Zone], holds[m.Number]), append(leaders, leads[m.Number])
		}
	}
	for zone, loads := range byZone {
		if slices.Max(loads)-slices.Min(loads) > 1 {
			l.t.Fatalf("the nodes of %s hold %d to %d replicas", zone, slices.Min(loads), slices.Max(loads))
		}
	}
	if slices.Max(leaders)-slices.Min(leaders) > 1 {
		l.t.Fatalf("nodes lead %d to %d groups", slices.Min(leaders), slices.Max(leaders))
	}
	capacity := (2*Replicas*len(v.Replicas) + len(leaders) - 1) / len(leaders)
	if slices.Max(holds) > capacity {
		l.t.Fatalf("a node holds %d replicas, and twice the mean is %d", slices.Max(holds), capacity)
	}
	maps.DeleteFunc(byZone, func(_ string, loads []int) bool { return slices.Min(loads) == capacity })
	for g, replicas := range v.Replicas {
		zones := map[string]bool{}
		for _, n := range replicas {
			m, _ := v.Member(n)
			if zones[m.Zone] = true; m.State != Ready {
				l.t.Fatalf("group %d is on node %d, which is %v", g, n, m.State)
			}
		}
		if len(replicas) != Replicas || len(zones) < min(Replicas, len(byZone)) {
			l.t.Fatalf("group %d is on %v, in %d of %d zones with room", g, replicas, len(zones), len(byZone))
		}
	}
	return slices.Max(holds)
}

// restart admits a member again, which also gets the whole view in the response.
func (l *largeCluster) restart() {
	m := l.describe(2)
	m.Incarnation++
	l.c.Admit(m, func(_ Member, err error) {
		l.must(err)
		l.sent += proto.Size(l.c.View().ProtoFor(m.Node))
	})
}

// churn changes one random member. No more than about one node's share may move.
func (l *largeCluster) churn(rng *rand.Rand) {
	members := l.c.View().Members
	m, share := members[rng.IntN(len(members))], l.check(l.c.View())
	var moved int
	switch rng.IntN(3) {
	case 0:
		moved = l.change("a node joins", func() { l.join(1) })
	case 1:
		moved = max(
			l.change("a node is lost", func() { l.c.MarkLost(m.Number, l.must) }),
			l.change("it returns", func() { l.c.MarkReady(m.Node, l.must) }))
	case 2:
		moved = l.change("a node is removed", func() { l.c.Leave(m.Number, l.must); l.c.Remove(m.Number, l.must) })
	}
	if moved == 0 || moved > 2*share {
		l.t.Fatalf("%d replicas moved, and a node holds up to %d", moved, share)
	}
}

// A cluster grows to 1,000 nodes, changes members and leaders, and loses and regains a zone. Every
// placement keeps the rules, and every entry and view fits into a peer message. With -v this prints
// the figures of docs/internals/scaling.md.
func TestAThousandNodes(t *testing.T) {
	layouts, rounds := []int{3}, 8
	if os.Getenv("ROOKERY_TORTURE") == "1" {
		layouts, rounds = []int{3, 10}, 100
	}
	for _, zones := range layouts {
		t.Run(fmt.Sprint(zones, " zones"), func(t *testing.T) { simulateLarge(t, zones, rounds) })
	}
}

func simulateLarge(t *testing.T, zones, rounds int) {
	rng := rand.New(rand.NewPCG(1, uint64(zones)))
	l := &largeCluster{node: &node{t: t, rows: rows{}}, zones: zones, joined: 1}
	l.elect()
	for _, size := range []int{100, 500, largeNodes} {
		l.change(fmt.Sprint("growth to ", size), func() { l.join(size - l.joined) })
	}
	if l.change("a node restarts", l.restart); l.sent > 2e6 {
		t.Errorf("one restart sends %d bytes", l.sent)
	}
	for range rounds {
		l.churn(rng)
	}
	if moved := l.change("a new leader", l.elect); moved != 0 {
		t.Errorf("a new leader moved %d replicas", moved)
	}
	zone := slices.DeleteFunc(slices.Clone(l.c.View().Members), func(m Member) bool { return m.Zone != "zone-0" })
	lose := func(m Member) { l.c.MarkLost(m.Number, l.must) }
	ready := func(m Member) { l.c.MarkReady(m.Node, l.must) }
	each := func(name string, members []Member, operation func(Member)) {
		l.change(name, func() {
			for _, m := range members {
				operation(m)
			}
		})
	}
	each("half a zone is lost", zone[:len(zone)/2], lose)
	each("the zone is lost", zone, lose)
	each("one of it returns", zone[:1], ready)
	each("the zone returns", zone, ready)

	view, err := l.c.View().Encode()
	l.must(err)
	_, err = Decode(view)
	l.must(err)
	entry := slices.MaxFunc(l.log, func(a, b []byte) int { return len(a) - len(b) })
	t.Logf("the view has %d bytes, and the largest entry %d", len(view), len(entry))
	if max(len(view), len(entry)) > limits.RouteBatchBytes {
		t.Error("the view or an entry is too large for one message to a peer")
	}
}
