//go:build linux && amd64

package failover

import (
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/rookery-im/rookery/e2e/faultfs"
	"github.com/rookery-im/rookery/e2e/internal/harness"
	"github.com/rookery-im/rookery/e2e/internal/traffic"
	"github.com/rookery-im/rookery/internal/testing/seedtest"
)

// settledWithin is the time in which the cluster must recover from a sick node, according to docs/guarantees.md. settledFor
// is how long the test keeps watching after that time.
const settledWithin, settledFor = 30 * time.Second, 20 * time.Second

// patient is the node that the test makes sick, which is the first of three. Its fields inject the faults.
type patient struct {
	*harness.Server
	disk   *harness.FaultDisk // nil unless the scenario needs a faulty disk
	impair func(harness.Impairment)
}

func impaired(i harness.Impairment) func(context.Context, patient) {
	return func(ctx context.Context, p patient) {
		p.impair(i)
		<-ctx.Done()
		p.impair(harness.Impairment{})
	}
}

// alternate calls the functions off and on in turn until the context ends. It always finishes by calling on.
func alternate(ctx context.Context, offFor, onFor time.Duration, off, on func()) {
	for ctx.Err() == nil {
		off()
		pause(ctx, offFor)
		on()
		pause(ctx, onFor)
	}
}

func pause(ctx context.Context, d time.Duration) {
	select {
	case <-ctx.Done():
	case <-time.NewTimer(d).C:
	}
}

func flapping(ctx context.Context, p patient) {
	alternate(ctx, 2*time.Second, 3*time.Second, func() { p.impair(harness.Impairment{LossIn: 100, LossOut: 100}) }, func() { p.impair(harness.Impairment{}) })
}

func starved(ctx context.Context, p patient) {
	signal := func(s syscall.Signal) func() { return func() { _ = p.Process.Process.Signal(s) } }
	alternate(ctx, 280*time.Millisecond, 20*time.Millisecond, signal(syscall.SIGSTOP), signal(syscall.SIGCONT))
}

func slowSyncs(ctx context.Context, p patient) {
	p.disk.SetFault(func(op faultfs.Op, name string) syscall.Errno {
		if op == faultfs.Sync && harness.InLog(name) {
			pause(ctx, 1500*time.Millisecond)
		}
		return 0
	})
	<-ctx.Done()
}

// The simulation only models TCP, disks and processors; this test uses real ones. One node of three, with TLS and default
// settings, is degraded while clients send through the other two nodes.
func TestClusterSickNode(t *testing.T) {
	if !harness.Torture {
		t.Skip("each story takes two minutes; set ROOKERY_TORTURE=1")
	}
	for _, story := range []struct {
		name, says string
		sicken     func(context.Context, patient)
	}{
		{"loss-40-in", "its links with nodes 2, 3 lose packets", impaired(harness.Impairment{LossIn: 40})},
		{"loss-10-out", "its links with nodes 2, 3 lose packets", impaired(harness.Impairment{LossOut: 10})},
		{"delay", "its links with nodes 2, 3 have a round-trip time of", impaired(harness.Impairment{RoundTrip: time.Second})},
		{"flapping", "its links with nodes 2, 3", flapping},
		{"syncs", "its disk takes", slowSyncs},
		{"cpu", "it gets too little CPU time", starved},
	} {
		t.Run(story.name, func(t *testing.T) {
			c, p := startWithPatient(t, story.name == "syncs")
			witness := c.Nodes[1]
			senders := startSenders(c, c.Nodes[1:])
			ctx, heal := context.WithCancel(t.Context())
			var sickness sync.WaitGroup
			defer sickness.Wait()
			defer heal()
			began := time.Now()
			sickness.Go(func() { story.sicken(ctx, p) })

			pause(ctx, settledWithin)
			terms := termsAt(witness)
			for _, s := range c.Nodes[1:] {
				expectInStatus(s, "DEGRADED: node 1: it is sick: "+story.says)
			}
			pause(ctx, time.Until(began.Add(settledWithin+settledFor)))
			if now := termsAt(witness); !slices.Equal(now, terms) {
				t.Errorf("leaders still change: the terms were %v, and are %v", terms, now)
			}
			awaitCluster(witness, "the sick node leads nothing", func(s networkStatus) bool { return s.Members[0].Leads == 0 })
			if sick := sickGauges(witness); sick != 1 {
				t.Errorf("the metrics name node 1 %v times", sick)
			}
			senders.judge(t, began)

			heal()
			healed := time.Now()
			harness.Within(t, 3*time.Minute, "leadership returns", func() error {
				var s networkStatus
				if err := witness.Ask("/v1/status", &s); err != nil || s.OK && s.Members[0].Leads > 0 {
					return err
				}
				pause(t.Context(), time.Second)
				return fmt.Errorf("OK is %v, and node 1 leads %d groups", s.OK, s.Members[0].Leads)
			})
			t.Logf("leadership began to return after %v", time.Since(healed).Round(time.Second))
			if took := time.Since(healed); took < 15*time.Second {
				t.Errorf("leadership returned after only %v", took)
			}
		})
	}
}

// Real round trips of 150 ms and a storm of logins on one node must not make that node count as sick.
func TestClusterFarAndBusyIsNotSick(t *testing.T) {
	if !harness.Torture {
		t.Skip("it takes a minute; set ROOKERY_TORTURE=1")
	}
	w := harness.NewNetwork(t, 3)
	c := harness.StartHosts(t, w, 3)
	startSenders(c, c.Nodes)
	w.MoveAway(1, 150*time.Millisecond)
	// A packet between nodes 1 and 2 is delayed only once, so every pair of nodes has the same round-trip time.
	w.MoveAway(2, 150*time.Millisecond)

	ctx, cancel := context.WithTimeout(t.Context(), settledWithin+settledFor)
	defer cancel()
	var storm sync.WaitGroup
	for i := range 32 {
		user := fmt.Sprint("stormer", i)
		token := c.People(1, user)[user+"/1"]
		storm.Go(func() {
			for ; ctx.Err() == nil; harness.PauseBeforeRetry() {
				if conn, _, err := c.Nodes[0].Hello(token); err == nil {
					conn.CloseNow()
				}
			}
		})
	}
	storm.Wait()
	for i, s := range c.Nodes {
		if log := s.Logged(); strings.Contains(log, "is faulty") || strings.Contains(log, "much slower") {
			t.Errorf("node %d has found a fault", i+1)
		}
	}
}

func startWithPatient(t *testing.T, onFaultDisk bool) (*harness.Cluster, patient) {
	w, c, ca := harness.NewNetwork(t, 3), &harness.Cluster{T: t}, filepath.Join(t.TempDir(), "ca")
	var p patient
	for i := 1; i <= 3; i++ {
		dir := t.TempDir()
		if i == 1 && onFaultDisk {
			p.disk = harness.NewFaultDisk(t, seedtest.Seed(t))
			dir = p.disk.Dir
		}
		s := harness.NewServerIn(t, filepath.Join(dir, "data"))
		w.Settle(s, i, ca)
		c.Nodes = append(c.Nodes, s)
		s.Restart()
	}
	c.AwaitReplicated()
	p.Server, p.impair = c.Nodes[0], w.Divert(1)
	awaitCluster(p.Server, "leadership is shared", func(s networkStatus) bool {
		return !slices.ContainsFunc(s.Groups, func(g harness.GroupStatus) bool { return g.Leader != g.Wanted[0] })
	})
	return c, p
}

func termsAt(s *harness.Server) (terms []uint64) {
	s.T.Helper()
	var status struct{ Groups []struct{ Term uint64 } }
	if err := s.Ask("/v1/status", &status); err != nil {
		s.T.Fatal(err)
	}
	for _, g := range status.Groups {
		terms = append(terms, g.Term)
	}
	return terms
}

// sickGauges sums node 1's member_sick gauge over all causes. The shipped alert fires on this gauge.
func sickGauges(s *harness.Server) (sum float64) {
	for _, cause := range []string{"loss", "delay", "flapping", "broken", "disk", "cpu"} {
		value, _ := s.Measure(fmt.Sprintf(`rookery_cluster_member_sick{cause=%q,member="1"}`, cause))
		sum += value
	}
	return sum
}

// senders records the outcome of each send that the test's clients make.
type senders struct {
	mu    sync.Mutex
	sends []send
}

type send struct {
	at       time.Time
	took     time.Duration
	accepted bool
}

// startSenders starts four clients on each node, which send to users of all shards until the test ends.
func startSenders(c *harness.Cluster, nodes []*harness.Server) *senders {
	all, users := &senders{}, traffic.CastEverywhere(c).Users
	var running sync.WaitGroup
	c.T.Cleanup(running.Wait)
	for i := range 4 * len(nodes) {
		user := fmt.Sprint("sender", i)
		token := c.People(1, user)[user+"/1"]
		running.Go(func() { all.run(c.T.Context(), nodes[i%len(nodes)], token, users[i*20:]) })
	}
	return all
}

func (all *senders) run(ctx context.Context, s *harness.Server, token string, users []string) {
	var probe harness.Probe
	for i := 0; ctx.Err() == nil; i++ {
		began := time.Now()
		if probe.Conn == nil {
			probe.Conn, _, _ = s.Hello(token)
		}
		accepted := probe.Conn != nil && probe.AcceptsAny(ctx, []string{users[i%len(users)]})
		if !accepted && probe.Conn != nil {
			probe.Conn.CloseNow()
			probe.Conn = nil
		}
		all.mu.Lock()
		all.sends = append(all.sends, send{began, time.Since(began), accepted})
		all.mu.Unlock()
		pause(ctx, 200*time.Millisecond)
	}
}

// judge checks that no send failed more than settledWithin after the time began.
func (all *senders) judge(t *testing.T, began time.Time) {
	all.mu.Lock()
	defer all.mu.Unlock()
	var failed int
	var lastFailure time.Duration
	var settled []time.Duration
	for _, s := range all.sends {
		since := s.at.Sub(began)
		if !s.accepted {
			failed, lastFailure = failed+1, max(lastFailure, since)
		}
		if since > settledWithin {
			settled = append(settled, s.took)
		}
	}
	if len(settled) == 0 || lastFailure > settledWithin {
		t.Fatalf("%d sends failed, the last after %v; %d were answered after %v", failed, lastFailure, len(settled), settledWithin)
	}
	slices.Sort(settled)
	t.Logf("%d of %d sends failed, the last after %v; once settled, %d sends took %v in the median and %v at most",
		failed, len(all.sends), lastFailure.Round(100*time.Millisecond), len(settled), settled[len(settled)/2], settled[len(settled)-1])
}
