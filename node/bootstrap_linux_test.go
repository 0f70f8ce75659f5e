package node

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/rookery-im/rookery/cluster/control"
	"github.com/rookery-im/rookery/internal/testing/waittest"
	"github.com/rookery-im/rookery/node/settings"
	"github.com/rookery-im/rookery/persistence/datadir"
)

// pods are nodes on one port of several loopback addresses, which one name lists.
type pods struct {
	testCluster
	root, port string
	listed     atomic.Pointer[[]string]
}

func newPods(t *testing.T) *pods {
	t.Parallel()
	l, err := net.Listen("tcp", "127.0.0.1:0") // keeps the port from other tests
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	port := fmt.Sprint(l.Addr().(*net.TCPAddr).Port)
	return &pods{testCluster: testCluster{t: t, seed: "pods.test:" + port}, root: t.TempDir(), port: port}
}

func podIP(subnet, i int) string { return fmt.Sprintf("127.0.%d.%d", subnet, i+1) }

func (p *pods) list(subnet, count int) {
	var ips []string
	for i := range count {
		ips = append(ips, podIP(subnet, i))
	}
	p.listed.Store(&ips)
}

func (p *pods) lookup(_ context.Context, host string) ([]string, error) {
	if net.ParseIP(host) != nil {
		return []string{host}, nil
	}
	if ips := p.listed.Load(); ips != nil {
		return *ips, nil
	}
	return nil, errors.New("no such host")
}

func (p *pods) startAll(subnet, count int) (nodes []*Node) {
	for i := range count {
		nodes = append(nodes, p.startPod(subnet, i, fmt.Sprint("pod", i)))
	}
	return nodes
}

func (p *pods) startPod(subnet, i int, name string) *Node {
	data := filepath.Join(p.root, fmt.Sprint(i))
	log, err := os.Create(data + ".log")
	if err != nil {
		p.t.Fatal(err)
	}
	p.t.Cleanup(func() { log.Close() })
	return p.start(data, func(c *Config) {
		c.Place.Gossip = net.JoinHostPort(podIP(subnet, i), p.port)
		c.Bootstrap = BootstrapConfig{Expect: 3, NodeName: name}
		settings.ReplaceDNS(c, p.lookup)
		c.Log = slog.New(slog.NewTextHandler(log, nil))
	})
}

func (p *pods) await(n *Node, what string, is func(log string) bool) {
	p.t.Helper()
	waittest.For(p.t, what, func() error {
		if log, _ := os.ReadFile(n.cfg.Data + ".log"); !is(string(log)) {
			return fmt.Errorf("the log is:\n%s", log)
		}
		return nil
	})
}

func (p *pods) awaitReason(n *Node, why string) {
	p.t.Helper()
	p.await(n, why, func(log string) bool { return strings.Contains(log, why) })
	if n.Ready() == nil || n.dir.Cluster() != "" {
		p.t.Fatalf("the node has a cluster, although %s", why)
	}
}

// awaitOneCluster returns the cluster that consists of exactly these nodes.
func (p *pods) awaitOneCluster(nodes []*Node) string {
	p.t.Helper()
	for _, n := range nodes {
		p.await(n, "one cluster", func(string) bool { return n.Ready() == nil && ready(len(nodes))(n.agent.View()) })
	}
	return nodes[0].dir.Cluster()
}

// More pods than expected form one cluster when DNS finally lists them, and find it again
// after all have restarted at new addresses, one of them with an empty volume.
func TestBootstrapFollowsDNS(t *testing.T) {
	p := newPods(t)
	nodes := p.startAll(1, 4)
	p.awaitReason(nodes[0], "unresolved=[pods.test")
	p.list(1, 8)
	p.awaitReason(nodes[0], podIP(1, 7)) // half of the pods are silent
	p.list(1, 4)
	cluster := p.awaitOneCluster(nodes)
	p.await(nodes[0], "full replication", func(string) bool { st, _ := nodes[0].cluster.Status(t.Context()); return st.FullyReplicated })
	p.end(nodes...)

	wiped := nodes[0].dir.Node()
	if err := os.RemoveAll(nodes[0].cfg.Data); err != nil {
		t.Fatal(err)
	}
	nodes = p.startAll(2, 4)
	defer p.end(nodes...)
	p.list(2, 4)
	if got := p.awaitOneCluster(nodes); got != cluster {
		t.Errorf("cluster %s became %s", cluster, got)
	}
	p.until(nodes[1], "the wiped member stays", func(v *control.View) bool { _, ok := v.Node(wiped); return !ok })
}

// A winner that crashes before it has created any Raft group finishes at its next start.
// It is not ready while it has the only copy.
func TestBootstrapResumes(t *testing.T) {
	p := newPods(t)
	first := p.startPod(3, 0, "pod0")
	p.end(first)
	dir, err := datadir.Open(first.cfg.Data)
	if err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(dir.Elect(), dir.Close()); err != nil {
		t.Fatal(err)
	}
	first = p.startPod(3, 0, "pod0")
	p.await(first, "too few replicas", func(string) bool { return strings.Contains(fmt.Sprint(first.Ready()), "three replicas") })
	p.list(3, 3)
	nodes := []*Node{first, p.startPod(3, 1, "pod1"), p.startPod(3, 2, "pod2")}
	defer p.end(nodes...)
	if got := p.awaitOneCluster(nodes); got != dir.Cluster() {
		t.Errorf("cluster %s became %s", dir.Cluster(), got)
	}
}

// Two pods with one name do not vote.
func TestBootstrapWaitsForDistinctNames(t *testing.T) {
	p := newPods(t)
	p.list(4, 2)
	one, twin := p.startPod(4, 0, "pod0"), p.startPod(4, 1, "pod0")
	defer p.end(one, twin)
	p.awaitReason(twin, "another node with this node-name")
}
