//go:build linux && amd64

package failover

import (
	"context"
	"fmt"
	"math/rand/v2"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/rookery-im/rookery/e2e/faultfs"
	"github.com/rookery-im/rookery/e2e/internal/harness"
	"github.com/rookery-im/rookery/e2e/internal/traffic"
	"github.com/rookery-im/rookery/internal/testing/seedtest"
)

// campaign is a cluster that faults of every kind are done to, under devices
// that talk: each node on a host and a disk of its own, with a clock of its own.
type campaign struct {
	*traffic.Director
	network *harness.Network
	cluster *harness.Cluster
	hosts   []*host // all, those in the cluster and those that wait to join it
	done    map[string]int
}

// host is a machine, as far as a node can tell.
type host struct {
	number int
	server *harness.Server
	disk   *harness.FaultDisk
	clock  *harness.WallClock
	in     bool // the cluster
	gone   bool // removed, for good
}

// Faults of mixed kinds, one after the other or two at once, chosen by the seed:
// kills, power cuts, pauses, cuts of every shape, disks that are slow or fail, clocks
// that are set, nodes that join and are removed. At the end everything heals, drains, and is
// judged. E2E_FAULTS makes it longer, TEST_SEED repeats the choices.
func TestClusterCampaign(t *testing.T) {
	faults, seed := harness.EnvInt(t, "E2E_FAULTS", 11), seedtest.Seed(t) // 11 covers every kind once
	c := newCampaign(t, seed, 3, 5)
	c.Cast(6, 2)
	var urls []string
	var servers []*harness.Server
	for _, h := range c.hosts {
		urls, servers = append(urls, h.server.WS()), append(servers, h.server)
	}
	c.CastGroup(servers...)
	c.CastUploader(servers...)
	c.CastClaimers(c.cluster.People, servers...)
	for _, p := range c.Phones {
		p.URLs = urls
	}
	stop := c.Action()
	for n := range faults {
		c.fault(n)
		c.Judge(fmt.Sprintf("fault %d", n))
	}
	c.Settle()
	stop()
	c.JudgeAtRest()
	c.JudgeMedia()
	t.Logf("%d faults (%v): %d sent, %d delivered, %d connections", faults, c.done, c.Count.Sents.Load(), c.Count.Delivers.Load(), c.Count.Welcomes.Load())
	c.ReportGroup()
	c.ReportClaims()
}

// newCampaign starts a cluster of so many nodes, on the first of so many hosts.
func newCampaign(t *testing.T, seed uint64, nodes, hosts int) *campaign {
	t.Helper()
	w := harness.NewNetwork(t, hosts)
	c := &campaign{network: w, cluster: &harness.Cluster{T: t}, done: map[string]int{}}
	ca := filepath.Join(t.TempDir(), "ca")
	for i := 1; i <= hosts; i++ {
		h := &host{number: i, clock: &harness.WallClock{T: t}}
		h.disk = harness.NewFaultDisk(t, seed+uint64(i))
		h.server = harness.NewServerIn(t, filepath.Join(h.disk.Dir, "data"), "--checkpoint-every", "2s", "--hibernate-after", "10ms")
		if i == 2 {
			h.server.Args = append(h.server.Args, "--loops=4")
		}
		h.server.Begin = h.clock.Start
		w.Settle(h.server, i, ca)
		c.hosts = append(c.hosts, h)
		if i <= nodes {
			c.join(h)
		}
	}
	c.cluster.AwaitReplicated()
	c.Director = &traffic.Director{T: t, Server: c.hosts[0].server, RNG: rand.New(rand.NewPCG(seed, 3))}
	return c
}

func (c *campaign) join(h *host) {
	h.in = true
	c.cluster.Nodes = append(c.cluster.Nodes, h.server)
	h.server.Restart()
}

// members of the cluster, in an order of the seed's choice.
func (c *campaign) members() []*host {
	var in []*host
	for _, h := range c.hosts {
		if h.in {
			in = append(in, h)
		}
	}
	c.RNG.Shuffle(len(in), func(i, j int) { in[i], in[j] = in[j], in[i] })
	return in
}

// fault does something to one node or two while everybody talks, lets them talk
// on, and repairs it.
func (c *campaign) fault(n int) {
	c.T.Helper()
	total, sents := 0, c.Count.Sents.Load()
	for _, p := range c.Phones {
		k := 2 + c.RNG.IntN(12)
		total += k
		p.More(k)
	}
	c.Await("sents", &c.Count.Sents, sents+1+c.RNG.Int64N(int64(total/2)))
	kinds := []func([]*host) (string, func()){c.kill, c.power, c.pause, c.part, c.crawl, c.ail, c.leap, c.grow, c.kill, c.part, c.shrink}
	name, repair := kinds[n%len(kinds)](c.members())
	if n%3 == 2 { // and something else at the same time
		more, repairToo := kinds[c.RNG.IntN(7)](c.members())
		first := repair
		name, repair = name+" and "+more, func() { first(); repairToo() }
	}
	c.T.Logf("fault %d: %s", n, name)
	for _, kind := range strings.Split(name, " and ") {
		c.done[strings.Fields(kind)[0]]++
	}
	for _, p := range c.Phones {
		p.More(3)
	}
	moment := time.NewTimer(time.Duration(c.RNG.IntN(4000)) * time.Millisecond)
	<-moment.C
	repair()
	c.network.Heal()
	members := c.members()
	for _, h := range members { // all of them first: one alone may have no majority
		if !h.server.Alive() {
			h.server.Start()
		}
	}
	for _, h := range members {
		h.server.WaitReady()
	}
	c.cluster.AwaitReplicated()
	sents = c.Count.Sents.Load()
	for _, p := range c.Phones {
		p.More(1)
	}
	c.Await("sents after all is repaired", &c.Count.Sents, sents+1)
}

func nothing() {}

func (c *campaign) kill(m []*host) (string, func()) {
	if m[0].server.Alive() {
		m[0].server.Kill()
	}
	return fmt.Sprintf("kill %d", m[0].number), nothing
}

// power is cut: what was not synced is lost, some of it or all.
func (c *campaign) power(m []*host) (string, func()) {
	h := m[0]
	if h.server.Alive() {
		h.server.Kill()
	}
	h.disk.Cut([]faultfs.Keep{faultfs.Nothing, faultfs.Some, faultfs.Some}[c.RNG.IntN(3)])
	return fmt.Sprintf("power %d", h.number), nothing
}

func (c *campaign) pause(m []*host) (string, func()) {
	h := m[0]
	if !h.server.Alive() {
		return "pause nobody", nothing
	}
	c.SignalNode(h.server, syscall.SIGSTOP)
	return fmt.Sprintf("pause %d", h.number), func() {
		if h.server.Alive() { // and was not killed as well
			c.SignalNode(h.server, syscall.SIGCONT)
		}
	}
}

// part some hosts from each other: a node from all, two from each other, or one
// direction of that.
func (c *campaign) part(m []*host) (string, func()) {
	a, b := m[0].number, m[1].number
	switch c.RNG.IntN(4) {
	case 0:
		for _, h := range m[1:] {
			c.network.Cut(a, h.number)
		}
		return fmt.Sprintf("cut %d from all", a), nothing
	case 1:
		c.network.Cut(a, b)
		return fmt.Sprintf("cut %d from %d", a, b), nothing
	case 2:
		for _, h := range m[1:] {
			c.network.Mute(a, h.number)
		}
		return fmt.Sprintf("mute %d to all", a), nothing
	}
	c.network.Mute(a, b)
	return fmt.Sprintf("mute %d to %d", a, b), nothing
}

// crawl: every sync of a node's log takes long.
func (c *campaign) crawl(m []*host) (string, func()) {
	h, slow := m[0], time.Duration(50+c.RNG.IntN(1000))*time.Millisecond
	h.disk.SetFault(func(op faultfs.Op, name string) syscall.Errno {
		if op == faultfs.Sync && strings.HasSuffix(name, ".seg") {
			wait := time.NewTimer(slow)
			<-wait.C
		}
		return 0
	})
	return fmt.Sprintf("slow %d, %v a sync", h.number, slow), func() { h.disk.SetFault(nil) }
}

// ail: a node's disk fails, or is full.
func (c *campaign) ail(m []*host) (string, func()) {
	h, f := m[0], harness.DiskFaults[c.RNG.IntN(len(harness.DiskFaults))]
	f.Begin(h.disk)
	return fmt.Sprintf("disk of %d, %s", h.number, f.Name), h.disk.Repair
}

// leap: a node's wall clock is set.
func (c *campaign) leap(m []*host) (string, func()) {
	h := m[0]
	if !h.server.Alive() {
		return "clock of nobody", nothing
	}
	by := []time.Duration{24 * time.Hour, -24 * time.Hour, 10 * time.Second, -10 * time.Second}[c.RNG.IntN(4)]
	h.clock.Set(by)
	return fmt.Sprintf("clock of %d by %v", h.number, by), func() {
		if h.server.Alive() {
			h.clock.Set(0)
		} else {
			h.clock.Offset = 0
		}
	}
}

// grow the cluster by a host that waits, if one does.
func (c *campaign) grow(m []*host) (string, func()) {
	for _, h := range c.hosts {
		if !h.in && !h.gone {
			c.join(h)
			return fmt.Sprintf("join %d", h.number), nothing
		}
	}
	return c.kill(m)
}

// shrink the cluster by a node, in peace, where that leaves enough.
func (c *campaign) shrink(m []*host) (string, func()) {
	if len(m) <= 3 {
		return c.kill(m)
	}
	h, by := m[0], m[1]
	ctx, cancel := context.WithTimeout(c.T.Context(), 2*harness.WaitTimeout)
	defer cancel()
	id := h.server.NodeID()
	if out, err := exec.CommandContext(ctx, harness.Binary(), "ctl", "--admin", by.server.AdminAddress(), "node", "remove", id).CombinedOutput(); err != nil {
		c.T.Fatalf("node remove: %v: %s", err, out)
	}
	h.in, h.gone = false, true
	c.cluster.Nodes = slices.DeleteFunc(c.cluster.Nodes, func(s *harness.Server) bool { return s == h.server })
	c.Director.Server = by.server
	return fmt.Sprintf("remove %d", h.number), nothing
}
