package agent

import (
	"log/slog"
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/rookery-im/rookery/cluster/control"
	"github.com/rookery-im/rookery/cluster/membership"
	controlpb "github.com/rookery-im/rookery/proto/rookery/control/v1"
)

// viewOf returns a view with one member per letter and the given replicas per group.
func viewOf(nodes string, groups ...[]uint16) *control.View {
	v := &control.View{Version: 1, Cluster: "x", Shards: uint32(len(groups) - 1), Replicas: groups}
	for i, n := range nodes {
		v.Members = append(v.Members, control.Member{
			Node: string(n), Number: uint16(i + 1), State: control.Ready, Roles: []string{control.RoleData}, Peer: "peer " + string(n),
		})
	}
	return v
}

// A member's downtime counts from when this leader first missed it.
func TestOverdue(t *testing.T) {
	v := viewOf("abc", []uint16{1, 2, 3})
	g := &reconciler{downSince: map[uint16]time.Time{}}
	at := time.UnixMilli(1_700_000_000_000)
	alive := map[string]bool{"a": true, "b": true}
	for _, c := range []struct {
		after time.Duration
		alive map[string]bool
		want  int
	}{
		{0, alive, 0}, {59 * time.Second, alive, 0}, {time.Minute, alive, 1},
		{61 * time.Second, map[string]bool{"a": true, "b": true, "c": true}, 0},
		{62 * time.Second, alive, 0}, {121 * time.Second, alive, 0}, {122 * time.Second, alive, 1},
	} {
		if late := g.overdue(at.Add(c.after), v, c.alive, time.Minute); len(late) != c.want {
			t.Errorf("after %v: %v, want %d", c.after, late, c.want)
		}
	}
	v.Members[2].State = control.Lost
	if late := g.overdue(at.Add(time.Hour), v, alive, time.Minute); len(late) != 0 {
		t.Errorf("lost again: %v", late)
	}
}

// A pod that loses its directory at each start must not leave a permanent removal each time. Its
// successor may have a lower number.
func TestReplacedGatewayExpires(t *testing.T) {
	v := viewOf("ab", nil)
	v.Members[0].Base = 1 << 32
	for i := range v.Members {
		v.Members[i].Name, v.Members[i].Roles = "pod", []string{control.RoleGateway}
	}
	r := &reconciler{downSince: map[uint16]time.Time{1: {}, 2: {}}, lastRun: time.Now()}
	if r.expired(v, v.Members[0]) || !r.expired(v, v.Members[1]) {
		t.Error("the earlier gateway must expire, and only that")
	}
}

// Members are linked at their gossip address, as are joining and removed nodes.
// Nodes of another cluster are not linked.
func TestPeersOf(t *testing.T) {
	v := viewOf("abc", []uint16{1})
	got := peersOf("a", "x", v, []membership.Member{
		{Node: "a", Cluster: "x", Peer: "here"}, {Node: "c", Cluster: "x", Peer: "moved"}, {Node: "n", Peer: "new"},
		{Node: "r", Cluster: "x", Peer: "removed"}, {Node: "o", Cluster: "y", Peer: "other"}, {Node: "s", Cluster: "x"},
	})
	want := map[string]string{"b": "peer b", "c": "moved", "n": "new", "r": "removed"}
	if len(got) != len(want) {
		t.Errorf("got %v", got)
	}
	for node, address := range want {
		if got[node] != address {
			t.Errorf("%s at %q, want %q", node, got[node], address)
		}
	}
}

func TestReachable(t *testing.T) {
	for _, c := range []struct{ bound, of, want string }{
		{"0.0.0.0", "127.0.1.1 10.0.0.2", "10.0.0.2"},
		{"0.0.0.0", "127.0.1.1", ""},
		{"0.0.0.0", "2001:db8::2 10.0.0.2", "10.0.0.2"},
		{"::", "2001:db8::2 10.0.0.2", "2001:db8::2"},
		{"::", "::ffff:10.0.0.2", "10.0.0.2"},
		{"0.0.0.0", "127.0.1.1 2001:db8::2", "2001:db8::2"},
		{"10.0.0.2", "2001:db8::2", ""},
		{"2001:db8::2", "10.0.0.2 2001:db8::2", "2001:db8::2"},
		{"127.0.0.1", "127.0.0.1", "127.0.0.1"},
	} {
		var ips []netip.Addr
		for _, ip := range strings.Fields(c.of) {
			ips = append(ips, netip.MustParseAddr(ip))
		}
		if got, ok := reachable(ips, c.bound); ok != (c.want != "") || ok && got.String() != c.want {
			t.Errorf("bound to %s, of %s: %v, want %q", c.bound, c.of, got, c.want)
		}
	}
}

// A removed node keeps running while other nodes need its replicas' votes, but not
// for ever.
func TestRemovedNodeHandsOver(t *testing.T) {
	for name, c := range map[string]struct {
		after    time.Duration
		replicas int
		want     bool
	}{
		"holds a replica":    {time.Second, 1, false},
		"holds nothing":      {time.Second, 0, true},
		"after the timeout":  {maxLinger + time.Second, 1, true},
		"before the timeout": {maxLinger - time.Second, 1, false},
	} {
		if got := mayExit(c.after, c.replicas); got != c.want {
			t.Errorf("%s: may exit: %v", name, got)
		}
	}
}

type fakeDir struct {
	Dir
	cluster string
}

func (d *fakeDir) Cluster() string { return d.cluster }

// A joining node ignores views silently. A member warns about a view of another
// cluster.
func TestViewOfAnotherCluster(t *testing.T) {
	d := &fakeDir{}
	var logged strings.Builder
	c := &Agent{dir: d, views: &viewStore{}, log: slog.New(slog.NewTextHandler(&logged, nil))}
	v := &control.View{Version: 1, Cluster: "0d3f2a52-64b9-4dfb-9f0f-3a5a2c1f7f10"}
	if c.adopt(v); logged.Len() != 0 || c.View() != nil {
		t.Errorf("before it joins: %s", logged.String())
	}
	d.cluster = "b1d7ad3c-2f4e-4e0c-9a35-0c1f54d3a1c9"
	if c.adopt(v); !strings.Contains(logged.String(), "another cluster") || c.View() != nil {
		t.Errorf("a member logs %q", logged.String())
	}
}

// A node may lead the meta group before the first view is committed.
func TestReconcilerWaitsForTheFirstView(t *testing.T) {
	g := &reconciler{views: &viewStore{}}
	g.run(time.Now())
	if g.gathering {
		t.Error("it gathers reports without a view")
	}
}

// The cluster disconnects a node as soon as it is removed. A leaving node therefore stays a member, up to a time limit,
// while it redirects its clients.
func TestLeavingNodeRedirectsItsClientsFirst(t *testing.T) {
	m := control.Member{State: control.Leaving, Since: time.UnixMilli(1_700_000_000_000)}
	serving := &controlpb.Report{Traffic: &controlpb.Traffic{Sessions: 1}}
	for name, c := range map[string]struct {
		after  time.Duration
		report *controlpb.Report
		want   bool
	}{
		"has a client":      {redirectTime - time.Second, serving, true},
		"after the timeout": {redirectTime, serving, false},
		"has no client":     {0, &controlpb.Report{}, false},
		"is down":           {0, nil, false},
	} {
		if got := redirectsClients(m.Since.Add(c.after), m, c.report); got != c.want {
			t.Errorf("%s: the removal waits: %v", name, got)
		}
	}
}
