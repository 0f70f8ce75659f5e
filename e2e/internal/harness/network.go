//go:build linux

package harness

import (
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"sync"
	"testing"

	"golang.org/x/sys/unix"
)

// StartHosts starts a cluster with each node on its own host of w. Such nodes need the cluster key
// and certificates.
func StartHosts(t *testing.T, w *Network, n int, more ...string) *Cluster {
	t.Helper()
	c := &Cluster{T: t}
	ca := filepath.Join(t.TempDir(), "ca")
	for i := 1; i <= n; i++ {
		s := NewServer(t, more...)
		w.Settle(s, i, ca)
		c.Nodes = append(c.Nodes, s)
		s.Restart()
	}
	c.AwaitReplicated()
	return c
}

// Settle configures a server as the node on host i. The node on the first host creates the cluster.
func (w *Network) Settle(s *Server, i int, ca string) {
	w.T.Helper()
	data := s.Args[slices.Index(s.Args, "--data")+1]
	what := "node"
	if i == 1 {
		what = "init"
	}
	if out, err := exec.Command(Binary(), "tls", what, "--data", data, "--ca", ca).CombinedOutput(); err != nil {
		w.T.Fatalf("tls %s: %v: %s", what, err, out)
	}
	at := func(name string) string { return filepath.Join(data, "tls", name) }
	s.Args = append(s.Args, "--gossip", w.Address(i)+":7946", "--peer", w.Address(i)+":7947",
		"--cluster-key", at("cluster.key"), "--node-cert", at("node.pem"), "--node-key", at("node-key.pem"), "--node-ca", at("ca.pem"))
	if i > 1 {
		s.Args = append(s.Args, "--join", w.Address(1)+":7946,"+w.Address(2)+":7946")
	}
	w.Live(s, i)
}

// Network is a set of private hosts, each a network namespace. A router in another namespace
// connects them, and can drop the packets from one host to another. It needs root and iproute2, and
// changes nothing outside its namespaces.
type Network struct {
	T    *testing.T
	name string
	cuts map[string]bool // rules of the router
}

// NewNetwork makes hosts 1 to n.
func NewNetwork(t *testing.T, n int) *Network {
	t.Helper()
	w := &Network{T: t, name: fmt.Sprintf("rk%d", os.Getpid()), cuts: map[string]bool{}}
	w.ip("netns", "add", w.router())
	t.Cleanup(func() { w.quietly("netns", "del", w.router()) })
	w.ip("-n", w.router(), "link", "set", "lo", "up")
	w.ip("netns", "exec", w.router(), "sh", "-c", "echo 1 >/proc/sys/net/ipv4/ip_forward")
	for i := 1; i <= n; i++ {
		host, port := w.Host(i), fmt.Sprintf("h%d", i)
		w.ip("netns", "add", host)
		t.Cleanup(func() { w.quietly("netns", "del", host) })
		w.ip("-n", host, "link", "set", "lo", "up")
		w.ip("link", "add", port, "netns", w.router(), "type", "veth", "peer", "name", "eth0", "netns", host)
		w.ip("-n", w.router(), "addr", "add", fmt.Sprintf("10.99.%d.1/24", i), "dev", port)
		w.ip("-n", w.router(), "link", "set", port, "up")
		w.ip("-n", host, "addr", "add", w.Address(i)+"/24", "dev", "eth0")
		w.ip("-n", host, "link", "set", "eth0", "up")
		w.ip("-n", host, "route", "add", "default", "via", fmt.Sprintf("10.99.%d.1", i))
	}
	return w
}

// router returns the name of the router's namespace.
func (w *Network) router() string { return w.name + "-r" }

// Host returns the name of host i's namespace.
func (w *Network) Host(i int) string { return fmt.Sprintf("%s-%d", w.name, i) }

// Address returns the IP address of host i.
func (w *Network) Address(i int) string { return fmt.Sprintf("10.99.%d.2", i) }

// ip runs the ip command, which must succeed.
func (w *Network) ip(args ...string) {
	w.T.Helper()
	if out, err := exec.Command("ip", args...).CombinedOutput(); err != nil {
		w.T.Fatalf("ip %s: %v: %s (this test needs root and iproute2)", strings.Join(args, " "), err, out)
	}
}

func (w *Network) quietly(args ...string) { _ = exec.Command("ip", args...).Run() }

// Mute drops the packets from one host to another: a one-way partition.
func (w *Network) Mute(from, to int) {
	w.T.Helper()
	rule := fmt.Sprintf("from %s to %s blackhole", w.Address(from), w.Address(to))
	if !w.cuts[rule] {
		w.cuts[rule] = true
		w.ip(append([]string{"-n", w.router(), "rule", "add"}, strings.Fields(rule)...)...)
	}
}

// Cut cuts two hosts off from each other.
func (w *Network) Cut(a, b int) {
	w.T.Helper()
	w.Mute(a, b)
	w.Mute(b, a)
}

// Heal removes all network partitions.
func (w *Network) Heal() {
	w.T.Helper()
	for rule := range w.cuts {
		w.ip(append([]string{"-n", w.router(), "rule", "del"}, strings.Fields(rule)...)...)
	}
	clear(w.cuts)
}

// Live makes a server run on a host. Its client address stays on the machine's loopback and is
// forwarded to the same address on the host, so clients can reach the node during any partition.
func (w *Network) Live(s *Server, i int) {
	w.T.Helper()
	begin := s.Begin
	s.Begin = func(cmd *exec.Cmd) error {
		return w.within(i, func() error { return begin(cmd) })
	}
	l, err := net.Listen("tcp", s.Address)
	if err != nil {
		w.T.Fatal(err)
	}
	var running sync.WaitGroup
	running.Go(func() {
		for {
			conn, err := l.Accept()
			if err != nil {
				return
			}
			running.Go(func() { w.forward(conn, i, s.Address) })
		}
	})
	w.T.Cleanup(func() {
		l.Close()
		running.Wait()
	})
}

// forward relays a connection to an address on host i's loopback.
func (w *Network) forward(front net.Conn, i int, address string) {
	defer front.Close()
	back, err := w.Dial(i, address)
	if err != nil {
		return // like a closed port
	}
	defer back.Close()
	var half sync.WaitGroup
	half.Go(func() { _, _ = io.Copy(back, front); back.Close(); front.Close() })
	_, _ = io.Copy(front, back)
	front.Close()
	back.Close()
	half.Wait()
}

// Dial connects from within a host.
func (w *Network) Dial(i int, address string) (conn net.Conn, err error) {
	err = w.within(i, func() error {
		conn, err = net.Dial("tcp4", address)
		return err
	})
	return conn, err
}

// within calls f in a host's namespace, so the sockets and processes that f creates belong to that
// host.
func (w *Network) within(i int, f func() error) error {
	ns, err := os.Open("/var/run/netns/" + w.Host(i))
	if err != nil {
		return err
	}
	defer ns.Close()
	// The thread has to live on: servers die with the thread that started them.
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	home, err := os.Open("/proc/thread-self/ns/net")
	if err != nil {
		return err
	}
	defer home.Close()
	if err := unix.Setns(int(ns.Fd()), unix.CLONE_NEWNET); err != nil {
		return err
	}
	err = f()
	if back := unix.Setns(int(home.Fd()), unix.CLONE_NEWNET); back != nil {
		panic(back) // this thread may not run anything else
	}
	return err
}
