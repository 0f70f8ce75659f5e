//go:build linux

package failover

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/rookery-im/rookery/e2e/internal/harness"
	"github.com/rookery-im/rookery/e2e/internal/traffic"
	"github.com/rookery-im/rookery/internal/testing/seedtest"
)

// One of three nodes is repeatedly killed or paused while devices send through any node. No
// acknowledged message is lost, duplicated or reordered, and no receipt is early or lost.
func TestClusterLosesNodes(t *testing.T) {
	seed, rounds := seedtest.Seed(t), harness.EnvInt(t, "E2E_CLUSTER_ROUNDS", 4) // three kills and one pause
	rng := rand.New(rand.NewPCG(seed, 1))
	c := harness.StartCluster(t, 3, harness.UnlimitedSends)
	d := &traffic.Director{T: t, Server: c.Nodes[0], RNG: rng}
	d.Cast(6, 2)
	d.CastListeners()
	d.CastOn(c)
	every := traffic.CastEverywhere(c)
	d.CastClaimers(c.People, c.Nodes...)
	stop := d.Action()
	for round := range rounds {
		loseNode(d, c, round, every)
		d.Judge(fmt.Sprintf("round %d", round))
	}
	d.Settle()
	stop()
	d.JudgeAtRest()
	t.Logf("%d nodes lost: %d sent, %d delivered, %d connections", rounds, d.Count.Sents.Load(), d.Count.Delivers.Load(), d.Count.Welcomes.Load())
	every.Report(t)
	d.ReportClaims()
}

// loseNode has every phone send messages, and kills or pauses one node meanwhile. The other nodes
// must continue without it.
func loseNode(d *traffic.Director, c *harness.Cluster, round int, every *traffic.Everywhere) {
	d.T.Helper()
	total, sents := 0, d.Count.Sents.Load()
	for _, p := range d.Phones {
		n := 2 + d.RNG.IntN(16)
		total += n
		p.More(n)
	}
	d.Await("sents", &d.Count.Sents, sents+1+d.RNG.Int64N(int64(total/2)))
	i := d.RNG.IntN(len(c.Nodes))
	victim, witness := c.Nodes[i], c.Nodes[(i+1)%len(c.Nodes)]
	how := "kill -9"
	if round%4 == 3 {
		how = "SIGSTOP"
		d.PauseNode(victim)
	} else {
		victim.Kill()
	}
	began := time.Now()
	for _, p := range d.Phones {
		p.More(4)
	}
	every.Recover(d.T, how, began, witness)
	if victim.Alive() {
		d.ResumeNode(victim)
		victim.WaitReady()
	} else {
		victim.Restart()
	}
	c.AwaitReplicated()
}
