package sim

import (
	"os"
	"testing"
	"testing/cryptotest"

	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
)

// A new leader does not know who is connected, and must not guess. Here watches, disconnects and
// dropped batches race with its roll call.
func TestNobodySeemsToLeave(t *testing.T) {
	var all stats
	count := max(2, seedCount(t)/4)
	for seed := range seeds(t, count) {
		cryptotest.SetGlobalRandom(t, seed)
		w := newWorld(seed, os.Getenv("SIM_TRACE") == "all")
		w.theme, w.shape.chaos, w.quiet = leadersChange, 10*second, 20
		if w.guarded(); len(w.faults) > 0 {
			w.report(t)
			return
		}
		all.add(w.stats)
	}
	t.Logf("users were called offline %d times, and undecided %d times", all.offline, all.undecided)
	if count >= enough/4 && min(all.offline, all.undecided) == 0 {
		t.Error("the runs did not have both")
	}
}

// checkPresence fails if the shard's leader calls a connected user offline. It leaves out the sessions
// of restarted nodes, which the leader may not have heard yet.
func (g shardGateway) checkPresence(p *nodepb.Presence) {
	w := g.node.world
	if !p.GetOnline() && !p.GetUndecided() {
		g.checkRedirected(p.GetUser())
	}
	if w.theme != leadersChange || p.GetOnline() || w.leads(g.shard) != g.node {
		return
	}
	if p.GetUndecided() {
		w.stats.undecided++
		return
	}

	w.stats.offline++
	for _, d := range w.devices {
		if d.me.User == p.GetUser() && d.isConnected() && d.socket.node.incarnation == 1 {
			w.fault("n%d calls %s offline, which is connected as %x", g.node.number, d.me, d.socket.id)
		}
	}
}

// isConnected reports whether the device has had its welcome, and neither end has closed since.
func (d *device) isConnected() bool {
	return d.ready && d.socket != nil && !d.socket.gone && d.socket.code == 0
}
