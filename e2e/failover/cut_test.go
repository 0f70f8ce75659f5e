//go:build linux

package failover

import (
	"context"
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/coder/websocket"

	"github.com/rookery-im/rookery/e2e/internal/harness"
	"github.com/rookery-im/rookery/e2e/internal/traffic"
	"github.com/rookery-im/rookery/internal/testing/seedtest"
)

// The network is partitioned in every shape while devices send through all nodes. The majority
// continues, the minority refuses sends and disconnects its clients, and all nodes agree after the
// partition heals.
func TestClusterIsCut(t *testing.T) {
	seed, rounds := seedtest.Seed(t), harness.EnvInt(t, "E2E_CUT_ROUNDS", 4)
	rng := rand.New(rand.NewPCG(seed, 2))
	w := harness.NewNetwork(t, 3)
	c := harness.StartHosts(t, w, 3, harness.UnlimitedSends)
	d := &traffic.Director{T: t, Server: c.Nodes[0], RNG: rng}
	d.Cast(6, 2)
	d.CastListeners()
	d.CastOn(c)
	every := traffic.CastEverywhere(c)
	probes := c.People(1, "probe", "probed")
	stop := d.Action()
	for round := range rounds {
		cutRound(d, w, c, round, probes["probe/1"], every)
		d.Judge(fmt.Sprintf("round %d", round))
	}
	d.Settle()
	stop()
	d.JudgeAtRest()
	t.Logf("%d cuts: %d sent, %d delivered, %d connections", rounds, d.Count.Sents.Load(), d.Count.Delivers.Load(), d.Count.Welcomes.Load())
	every.Report(t)
}

func cutRound(d *traffic.Director, w *harness.Network, c *harness.Cluster, round int, token string, every *traffic.Everywhere) {
	d.T.Helper()
	for _, p := range d.Phones {
		p.More(2 + d.RNG.IntN(16))
	}
	a := 1 + d.RNG.IntN(3)
	b := a%3 + 1
	last := 6 - a - b
	switch round % 4 {
	case 0:
		isolate(d, w, c, a, token, every)
	case 1:
		d.T.Logf("round %d: %d and %d cut off from each other", round, a, b)
		w.Cut(a, b)
		goOn(d)
	case 2:
		d.T.Logf("round %d: packets from %d do not reach %d", round, a, b)
		w.Mute(a, b)
		goOn(d)
	case 3:
		d.T.Logf("round %d: packets from %d reach no other node", round, a)
		w.Mute(a, b)
		w.Mute(a, last)
		goOn(d)
	}
	w.Heal()
	for _, s := range c.Nodes {
		s.WaitReady()
	}
	c.AwaitReplicated()
}

// goOn has every phone send more, and waits for as many accepted messages as the phones on the
// majority side can produce.
func goOn(d *traffic.Director) {
	d.T.Helper()
	sents := d.Count.Sents.Load()
	for _, p := range d.Phones {
		p.More(4)
	}
	d.Await("sents in spite of the cut", &d.Count.Sents, sents+int64(2*len(d.Phones)))
}

// isolate cuts a node off from both others, until it has disconnected its clients.
func isolate(d *traffic.Director, w *harness.Network, c *harness.Cluster, i int, token string, every *traffic.Everywhere) {
	d.T.Helper()
	ctx, cancel := context.WithTimeout(d.T.Context(), 2*harness.WaitTimeout)
	defer cancel()
	p := harness.OpenProbe(d.T, ctx, c.Nodes[i-1], token)
	defer p.Conn.CloseNow()
	d.T.Logf("%d is cut off from both others", i)
	w.Cut(i, i%3+1)
	w.Cut(i, (i+1)%3+1)
	cut := time.Now()
	var first, took time.Duration
	var code websocket.StatusCode
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		// An earlier send may have an unknown outcome. A leader notices the cut within 20 ticks,
		// which take more than 2 s on a busy machine.
		quiet := time.NewTimer(time.Until(cut.Add(2500 * time.Millisecond)))
		<-quiet.C
		first, code = p.RefusedUntilClosed(ctx)
		took = time.Since(cut)
	}()
	every.Recover(d.T, "a cut", cut, c.Nodes[i%3])
	goOn(d)
	<-ended
	d.T.Logf("the minority refused a send after %v, and closed with %d %v after the cut", first.Round(time.Millisecond), code, took.Round(time.Millisecond))
	if first > time.Second {
		d.T.Errorf("the minority took %v to refuse a send", first)
	}
	if code != websocket.StatusTryAgainLater || took < 9*time.Second || took > 15*time.Second {
		d.T.Errorf("the minority's session ended with %d after %v, not with 1013 after 10 s", code, took)
	}
}
