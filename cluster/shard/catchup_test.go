package shard

import (
	"bytes"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"google.golang.org/protobuf/proto"

	"github.com/rookery-im/rookery/persistence/raftlog"
	"github.com/rookery-im/rookery/persistence/raftlog/faultdisk"
)

const testSegment = 16 << 10

// diskCluster is three voters with real logs, which retain one small segment. Node a leads.
// It runs in a synctest bubble, where a loop that waits for a held read is a deadlock.
type diskCluster struct {
	*testCluster
	disks     map[string]*faultdisk.Disk
	logs      map[string]*raftlog.Log
	holdBytes int64
	link      []envelope // on their way to node c
	credit    int        // bytes that the link may deliver
	steps     int
}

func onDisks(t *testing.T, test func(*testing.T, *diskCluster)) {
	synctest.Test(t, func(t *testing.T) {
		n := &diskCluster{disks: map[string]*faultdisk.Disk{}, logs: map[string]*raftlog.Log{}, holdBytes: math.MaxInt64}
		n.testCluster = newConfiguredCluster(t, n.openLog, "a", "b", "c")
		n.grow("b")
		n.grow("c")
		test(t, n)
	})
}

func (n *diskCluster) openLog(p *testNode, c *Config) {
	if n.disks[p.name] == nil {
		n.disks[p.name] = faultdisk.New(1)
	}
	log, err := raftlog.Open(raftlog.Config{
		Disk: n.disks[p.name], SegmentBytes: testSegment, RetainBytes: testSegment, GroupTailBytes: 4 << 10,
		HoldBytes: func() int64 { return n.holdBytes }, Spawn: func(f func()) { f() },
	})
	must(err)
	n.logs[p.name], c.Log = log, SegmentLog{log}
	c.Offload = func(_ Work, run func()) {
		p.jobs = append(p.jobs, func() { go run(); synctest.Wait() })
	}
}

// fallBehind makes node c need a snapshot of 2 MiB, over a link that only step moves.
func (n *diskCluster) fallBehind() {
	n.cut["c"] = true
	for i := range 24 {
		n.write(big(fmt.Sprint("big", i)))
	}
	must(n.erase())
	n.cut["c"] = false
	n.divert = func(l envelope) bool {
		if l.to == "c" {
			n.link = append(n.link, l)
		}
		return l.to == "c"
	}
}

// step is one tick with a write of 1 KiB, in which the link carries so many bytes.
func (n *diskCluster) step(carries int) {
	n.write(fmt.Sprintf("row%d=%d%s", n.steps%7, n.steps, strings.Repeat("x", 1<<10)))
	if n.steps++; n.steps%20 == 0 {
		n.checkpoint("a")
		n.checkpoint("b")
	}
	for n.credit += carries; len(n.link) > 0; n.link = n.link[1:] {
		size := len(n.link[0].payload) + proto.Size(n.link[0].message)
		if size > n.credit {
			break
		}
		n.credit -= size
		n.deliver(n.link[0])
	}
	if len(n.link) == 0 {
		n.credit = 0
	}
	n.tick(1)
}

// erase is the log's part of an erasure pass on node a.
func (n *diskCluster) erase() error {
	before, err := n.logs["a"].Rotate(n.t.Context())
	must(err)
	n.checkpoint("a")
	return n.logs["a"].Erase(before)
}

func (n *diskCluster) stepUntil(what string, carries int, ok func() bool) {
	n.t.Helper()
	for begun := n.steps; !ok(); n.step(carries) {
		if n.steps > begun+1500 {
			n.t.Fatalf("never: %s", what)
		}
	}
}

func (n *diskCluster) loadingBegun() bool {
	in := n.nodes["c"].set.receiver.loading(1)
	return in != nil && in.written > 0
}

func (n *diskCluster) installed() bool { return n.rowsOf("c")["big0"] != "" }
func (n *diskCluster) inStep() bool    { return n.at("c").applied+2 >= n.at("a").applied }

// throttled is a link on which the snapshot takes as long as 16 segments of writes.
const throttled = 8 << 10

// One snapshot is enough, however much is written while it travels.
func TestLargeShardCatchesUp(t *testing.T) {
	for name, trouble := range map[string]func(*diskCluster){
		"steady writes": func(*diskCluster) {},
		"erasure": func(n *diskCluster) {
			for _, stage := range []func() bool{n.loadingBegun, n.installed} {
				n.stepUntil("the next stage", throttled, stage)
				if err := n.erase(); !errors.Is(err, raftlog.ErrHeld) {
					n.t.Errorf("Erase returned %v", err)
				}
			}
		},
		"the link breaks": func(n *diskCluster) {
			for _, stage := range []func() bool{n.loadingBegun, n.installed} {
				n.stepUntil("the next stage", throttled, stage)
				for range 40 * DefaultElectionTicks {
					n.link = nil
					n.step(0)
				}
			}
		},
		"a chunk is lost": func(n *diskCluster) {
			i := slices.IndexFunc(n.link, func(l envelope) bool { return len(l.payload) > chunkBytes })
			n.link = slices.Delete(n.link, i, i+1)
		},
		"acks are lost": func(n *diskCluster) {
			divert := n.divert
			n.divert = func(l envelope) bool { return l.from == "c" || divert(l) }
			n.stepUntil("the link is idle", throttled, func() bool { return len(n.link) == 0 })
			n.divert = divert
		},
	} {
		t.Run(name, func(t *testing.T) {
			onDisks(t, func(t *testing.T, n *diskCluster) {
				n.fallBehind()
				n.stepUntil("the snapshot begins", throttled, n.loadingBegun)
				version := n.nodes["c"].set.receiver.loading(1).space.Version
				trouble(n)
				n.stepUntil("c catches up", throttled, n.inStep)
				if more := n.at("c").version - version; more != 0 {
					t.Errorf("it took %d more snapshots", more)
				}
				n.divert = nil
				n.tick(DefaultElectionTicks)
				n.want("a", "b", "c")
				if err := n.erase(); err != nil || len(n.at("a").catchUps.followers) > 0 {
					t.Errorf("the log is still held: %v", err)
				}
			})
		})
	}
}

// On a congested link, every response to an offer takes longer than an election timeout.
func TestOfferOnASlowLink(t *testing.T) {
	onDisks(t, func(_ *testing.T, n *diskCluster) {
		n.fallBehind()
		delayed := make([][]envelope, 3*DefaultElectionTicks)
		n.until("c has the snapshot", func() bool {
			for _, l := range delayed[0] {
				n.deliver(l)
			}
			delayed, n.link = append(delayed[1:], n.link), nil
			return n.installed()
		})
	})
}

// A follower that stalls, during its snapshot or after it, keeps deleted data on the leader's
// disk only for a limited time.
func TestStalledFollowerReleasesTheLog(t *testing.T) {
	for _, stage := range []func(*diskCluster) bool{(*diskCluster).loadingBegun, (*diskCluster).installed} {
		onDisks(t, func(t *testing.T, n *diskCluster) {
			n.fallBehind()
			n.stepUntil("the stage", throttled, func() bool { return stage(n) })
			n.write("k=secret", "k="+deleted)
			if err := n.erase(); !errors.Is(err, raftlog.ErrHeld) {
				t.Fatalf("Erase returned %v", err)
			}
			n.tick((stallElections + 1) * DefaultElectionTicks)
			must(n.erase())
			for _, name := range n.disks["a"].Names() {
				if bytes.Contains(n.disks["a"].Bytes(name), []byte("secret")) {
					t.Errorf("%s has the deleted row", name)
				}
			}
			if slices.ContainsFunc(n.nodes["a"].set.sender.transfers, func(o *outgoing) bool { return o.wanted }) {
				t.Error("the snapshot is still open")
			}
		})
	}
}

// The leader's disk comes before the follower, which catches up once there is space.
func TestHeldLogIsBounded(t *testing.T) {
	onDisks(t, func(t *testing.T, n *diskCluster) {
		n.holdBytes = 3 * testSegment
		n.fallBehind()
		for range 300 {
			n.step(throttled)
			if segments := n.logs["a"].Stats().Segments; segments > 8 {
				t.Fatalf("the log has %d segments", segments)
			}
		}
		n.holdBytes = math.MaxInt64
		n.stepUntil("c catches up", throttled, n.inStep)
	})
}
