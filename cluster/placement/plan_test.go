package placement

import (
	"errors"
	"fmt"
	"maps"
	"os"
	"reflect"
	"slices"
	"testing"

	"pgregory.net/rapid"
)

func plain(ids ...uint64) (nodes []Node) {
	for _, id := range ids {
		nodes = append(nodes, Node{ID: id})
	}
	return nodes
}

func mustPlan(t testing.TB, shards uint32, replicas int, nodes []Node, now Map) Map {
	t.Helper()
	m, err := Plan(shards, replicas, nodes, now)
	if err != nil {
		t.Fatal(err)
	}
	return m
}

// loads returns how many replicas each node holds and leads.
func loads(nodes []Node, m Map) (replicas, leads map[uint64]int) {
	replicas, leads = map[uint64]int{}, map[uint64]int{}
	for _, n := range nodes {
		replicas[n.ID], leads[n.ID] = 0, 0
	}
	for _, r := range m {
		leads[r[0]]++
		for _, id := range r {
			replicas[id]++
		}
	}
	return replicas, leads
}

func width(loads map[uint64]int) int {
	values := slices.Collect(maps.Values(loads))
	return slices.Max(values) - slices.Min(values)
}

// moved counts the replicas that are on a node in after that were not in before.
func moved(before, after Map) (n int) {
	for s := range after {
		for _, id := range after[s] {
			if s >= len(before) || !slices.Contains(before[s], id) {
				n++
			}
		}
	}
	return n
}

// zonesOf the replicas of one shard.
func zonesOf(nodes []Node, replicas []uint64) int {
	zones := map[string]bool{}
	for _, n := range nodes {
		if slices.Contains(replicas, n.ID) {
			zones[n.Zone] = true
		}
	}
	return len(zones)
}

// Three nodes grow to many (a thousand in the long run), first one by one and then in large
// steps. Replica and leader counts never differ by more than one between nodes, and only the
// new nodes' share moves.
func TestGrowsFromThreeNodes(t *testing.T) {
	const replicas = 3
	shards, size := uint32(1024), 145
	if os.Getenv("ROOKERY_TORTURE") == "1" {
		shards, size = 4096, 1000
	}
	nodes := plain(1, 2, 3)
	m := mustPlan(t, shards, replicas, nodes, nil)
	for len(nodes) < size {
		step := 1
		if len(nodes) >= 50 {
			step = min(95, size-len(nodes))
		}
		for range step {
			nodes = append(nodes, Node{ID: uint64(len(nodes)) + 1})
		}
		next := mustPlan(t, shards, replicas, nodes, m)
		all, leads := loads(nodes, next)
		if width(all) > 1 || width(leads) > 1 {
			t.Fatalf("%d nodes: replicas differ by %d, leads by %d", len(nodes), width(all), width(leads))
		}
		ideal := float64(int(shards)*replicas*step) / float64(len(nodes))
		if got := moved(m, next); float64(got) > 1.05*ideal {
			t.Fatalf("%d nodes: %d replicas moved, %.0f would do", len(nodes), got, ideal)
		}
		m = next
	}
}

// A node leaves: what it held is placed again, and nothing else moves.
func TestLosesANode(t *testing.T) {
	for _, size := range []uint64{4, 5, 10, 100} {
		var nodes []Node
		for id := range size {
			nodes = append(nodes, Node{ID: id + 1})
		}
		const shards = 256
		m := mustPlan(t, shards, 3, nodes, nil)
		all, _ := loads(nodes, m)
		left := slices.Delete(slices.Clone(nodes), 1, 2)
		next := mustPlan(t, shards, 3, left, m)
		after, leads := loads(left, next)
		if got, held := moved(m, next), all[2]; got > held+int(size)/4+1 {
			t.Errorf("%d nodes: %d replicas moved, the node that left held %d", size, got, held)
		}
		if width(after) > 1 || width(leads) > 1 {
			t.Errorf("%d nodes: replicas differ by %d, leads by %d", size, width(after), width(leads))
		}
	}
}

// Planning from its own result changes nothing, whatever the order of the nodes.
func TestPlanIsStable(t *testing.T) {
	nodes := []Node{{1, "a"}, {2, "a"}, {3, "b"}, {4, "b"}, {5, "c"}}
	m := mustPlan(t, 64, 3, nodes, nil)
	slices.Reverse(nodes)
	if again := mustPlan(t, 64, 3, nodes, m); !reflect.DeepEqual(m, again) {
		t.Errorf("%v became %v", m, again)
	}
	if other := mustPlan(t, 64, 3, nodes, nil); !reflect.DeepEqual(m, other) {
		t.Error("the result depends on the order of the nodes")
	}
}

// All replicas start in one zone, and other zones are added. Every shard spreads over three zones,
// and the nodes stay balanced.
func TestSpreadsIntoZones(t *testing.T) {
	const shards = 60
	nodes := []Node{{1, "a"}, {2, "a"}, {3, "a"}}
	m := mustPlan(t, shards, 3, nodes, nil)
	nodes = append(nodes, Node{4, "b"}, Node{5, "b"}, Node{6, "b"}, Node{7, "c"}, Node{8, "c"}, Node{9, "c"})
	next := mustPlan(t, shards, 3, nodes, m)
	for s, r := range next {
		if got := zonesOf(nodes, r); got != 3 {
			t.Errorf("shard %d: %v is in %d zones", s+1, r, got)
		}
	}
	if all, leads := loads(nodes, next); width(all) > 1 || width(leads) > 1 {
		t.Errorf("replicas %v, leads %v", all, leads)
	}
	if got := moved(m, next); got != 2*shards {
		t.Errorf("%d replicas moved, %d would do", got, 2*shards)
	}
}

// zoned returns nodes in zones of the given sizes.
func zoned(sizes ...uint64) (nodes []Node) {
	for zone, size := range sizes {
		for i := range size {
			nodes = append(nodes, Node{uint64(zone)*100 + i + 1, fmt.Sprint(zone)})
		}
	}
	return nodes
}

// A lone node in the third zone gets twice the mean. In a small cluster that is every shard, so the
// cluster survives the loss of any zone. Growth elsewhere takes no shard out of a zone.
func TestZoneWithOneNode(t *testing.T) {
	const shards, lone = 65, 201
	for _, c := range []struct {
		before, after []Node
		want          int
	}{
		{zoned(1, 1), zoned(1, 1, 1), shards},
		{zoned(2, 1), zoned(2, 1, 1), shards},
		{zoned(2, 2), zoned(2, 2, 1), shards},
		{zoned(3, 2), zoned(3, 2, 1), shards},
		{zoned(4, 1), zoned(4, 1, 1), shards},
		{zoned(3, 3), zoned(3, 3, 1), 56},
		{zoned(19, 19), zoned(19, 19, 1), 10},
		{zoned(19, 19, 19), zoned(19, 19, 1), 10},
		{zoned(1, 1, 1), zoned(5, 5, 1), shards},
	} {
		m := mustPlan(t, shards, 3, c.after, mustPlan(t, shards, 3, c.before, nil))
		narrow := slices.DeleteFunc(slices.Clone(m), func(r []uint64) bool { return zonesOf(c.after, r) == 3 })
		if all, _ := loads(c.after, m); all[lone] != c.want || len(narrow) != shards-c.want {
			t.Errorf("from %d to %d nodes: it holds %d, want %d; %d shards lack a zone", len(c.before), len(c.after), all[lone], c.want, len(narrow))
		}
		if again := mustPlan(t, shards, 3, c.after, m); moved(m, again) != 0 {
			t.Errorf("%d nodes: the plan is not stable", len(c.after))
		}
	}
}

// One replica until there are three nodes, and back.
func TestReplicasComeAndGo(t *testing.T) {
	one := mustPlan(t, 64, 1, plain(1), nil)
	three := mustPlan(t, 64, 3, plain(1, 2, 3), one)
	for s := range three {
		if !slices.Contains(three[s], one[s][0]) || len(three[s]) != 3 {
			t.Fatalf("shard %d: %v became %v", s+1, one[s], three[s])
		}
	}
	if _, leads := loads(plain(1, 2, 3), three); width(leads) > 1 {
		t.Errorf("leads: %v", leads)
	}
	back := mustPlan(t, 64, 1, plain(1, 2, 3), three)
	if moved(three, back) != 0 {
		t.Error("fewer replicas moved something")
	}
}

// For any members, zones and earlier plan, every shard is placed correctly.
func TestPlanHolds(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		shards := rapid.Uint32Range(1, 96).Draw(t, "shards")
		replicas := rapid.SampledFrom([]int{1, 3, 5}).Draw(t, "replicas")
		zones := rapid.IntRange(1, 4).Draw(t, "zones")
		var m Map
		for range rapid.IntRange(1, 5).Draw(t, "changes") {
			var nodes []Node
			for _, id := range rapid.SliceOfNDistinct(rapid.Uint64Range(1, 20), 1, 12, rapid.ID).Draw(t, "nodes") {
				nodes = append(nodes, Node{ID: id, Zone: fmt.Sprint("zone ", id%uint64(zones))})
			}
			next, err := Plan(shards, replicas, nodes, m)
			if err != nil {
				t.Fatal(err)
			}
			holds(t, shards, replicas, nodes, next)
			m = next
		}
	})
}

func holds(t *rapid.T, shards uint32, replicas int, nodes []Node, m Map) {
	all := map[string]bool{}
	for _, n := range nodes {
		all[n.Zone] = true
	}
	want := min(replicas, len(nodes))
	counts, leads := loads(nodes, m)
	if len(m) != int(shards) {
		t.Fatalf("%d shards of %d", len(m), shards)
	}
	for s, r := range m {
		distinct := map[uint64]bool{}
		for _, id := range r {
			distinct[id] = true
			if !slices.ContainsFunc(nodes, func(n Node) bool { return n.ID == id }) {
				t.Fatalf("shard %d is on node %d, which is no member", s+1, id)
			}
		}
		if len(r) != want || len(distinct) != want {
			t.Fatalf("shard %d has %v, want %d nodes", s+1, r, want)
		}
		got := zonesOf(nodes, r)
		for _, n := range nodes {
			hasRoom := counts[n.ID]*len(nodes) < 2*int(shards)*want
			if got < want && hasRoom && zonesOf(nodes, append(slices.Clone(r), n.ID)) > got {
				t.Fatalf("shard %d is in %d zones, and node %d in another has room", s+1, got, n.ID)
			}
		}
	}
	if len(all) == 1 && (width(counts) > 1 || width(leads) > 1) {
		t.Fatalf("replicas %v, leads %v", counts, leads)
	}
}

func TestPlanNamesFaults(t *testing.T) {
	_, err := Plan(4, 0, []Node{{ID: 0}, {ID: 2}, {ID: 2}}, nil)
	if !errors.Is(err, ErrReplicas) || !errors.Is(err, ErrNode) {
		t.Errorf("got %v", err)
	}
	if _, err = Plan(4, 3, nil, nil); !errors.Is(err, ErrNoNodes) {
		t.Errorf("got %v", err)
	}
}

func BenchmarkPlanAThousandNodes(b *testing.B) {
	var nodes []Node
	for id := range uint64(1000) {
		nodes = append(nodes, Node{ID: id + 1})
	}
	m := mustPlan(b, 4096, 3, nodes[:999], nil)
	for b.Loop() {
		mustPlan(b, 4096, 3, nodes, m)
	}
}
