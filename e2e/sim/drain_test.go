package sim

import (
	"log/slog"
	"maps"
	"os"
	"slices"
	"testing"
	"testing/cryptotest"
	"time"

	"github.com/rookery-im/rookery/cluster/placement/balance"
	"github.com/rookery-im/rookery/cluster/rebalance"
	"github.com/rookery-im/rookery/cluster/route"
	"github.com/rookery-im/rookery/internal/domain/limits"
)

// Nodes drain, and then restart or serve again, while others crash and replicas move.
func TestDrains(t *testing.T) {
	var all stats
	count := max(2, seedCount(t)/2)
	for seed := range seeds(t, count) {
		cryptotest.SetGlobalRandom(t, seed)
		w := newWorld(seed, os.Getenv("SIM_TRACE") == "all")
		w.theme, w.shape.chaos, w.quiet = drains, 12*second, 10
		if w.guarded(); len(w.faults) > 0 {
			w.report(t)
			return
		}
		all.add(w.stats)
	}
	t.Logf("%d devices were redirected, %d crashes, %d promotions", all.redirects, all.crashes, all.promotions)
	if count >= enough/2 && min(all.redirects, all.crashes, all.promotions) == 0 {
		t.Error("the runs did not have all three")
	}
}

// A gateway's drain may take half an hour. A dead node's replicas are replaced meanwhile.
func TestRepairDuringADrain(t *testing.T) {
	for seed := range seeds(t, max(1, seedCount(t)/10)) {
		cryptotest.SetGlobalRandom(t, seed)
		w := newWorld(seed, os.Getenv("SIM_TRACE") == "all", func(s *shape) { s.nodes, s.chaos = 4, 15*second })
		w.theme, w.quiet = repairDuringDrain, 20
		if w.guarded(); len(w.faults) > 0 {
			w.report(t)
			return
		}
	}
}

// drain is the part of a node's drain that the other nodes and the devices notice. It has no rate, because a run has few devices.
type drain struct {
	began micros
}

// redirection is a device's last goAway, until it connects again.
type redirection struct {
	at   micros
	from *node
	term uint64 // of its user's shard
}

func (w *world) hasDrains() bool { return w.theme == drains || w.theme == repairDuringDrain }

func (n *node) load() route.Load {
	draining := n.drain != nil
	load := route.Load{Standby: n.isStandby(), Draining: draining, Degraded: draining, CPU: route.Reading{Wait: time.Duration(n.cpuWait) * time.Microsecond}}
	load.Sync.Wait, load.Sync.Excused = n.set.SyncTime()
	return load
}

// planDrain drains a node. It then restarts, even with sessions left, or is undrained.
func (w *world) planDrain(from, to micros) {
	n, restarts := w.anyNode(), !w.chance(3)
	w.during(from, to+2*second, n.beginDrain, func() {
		if restarts && n.drain != nil {
			n.crash(killed)
			n.start()
		}
		n.drain = nil
	}, "%v drains, and restarts %v", n, restarts)
}

func (n *node) beginDrain() {
	if !n.up || n.drain != nil {
		return
	}
	w, d := n.world, &drain{began: n.world.now}
	n.drain = d

	var next func()
	next = func() {
		if n.drain == d {
			n.post(n.redirectOne)
			w.after(w.between(20*millisecond, 400*millisecond), next)
		}
	}
	w.after(w.between(0, second), next)
}

// redirectOne sends the oldest session away.
func (n *node) redirectOne() {
	w := n.world
	takesClients := func(other *node) bool { return other.up && other.belongs && other.drain == nil }
	hasOtherNode := slices.ContainsFunc(w.nodes[1:], takesClients)

	for _, id := range slices.Sorted(maps.Keys(n.sockets.open)) {
		c := n.sockets.open[id]
		if !n.sessions[c.loop].Serves(id) {
			continue
		}
		d, shard := c.device, w.shardOf(c.device.me.User)
		if leader := w.leads(shard); leader != nil && hasOtherNode && d.socket == c && d.isConnected() {
			d.redirected = &redirection{at: w.now, from: n, term: leader.shards[shard].term}
		}
		n.note("redirects %s", d.me)
		w.stats.redirects++
		n.sessions[c.loop].GoAway(id, 0, nil, hasOtherNode)
		return
	}
}

// checkRedirected fails if a leader calls a user offline whose device it must still await. A later
// leader knows nothing of that device, and a node that has crashed may not have told any.
func (g shardGateway) checkRedirected(user string) {
	w := g.node.world
	for _, d := range w.devices {
		r := d.redirected
		if r == nil || d.me.User != user || r.term != g.term || r.from.drain == nil {
			continue
		}
		if w.now-r.at < limits.RedirectWait.Microseconds()-second {
			w.fault("%v calls %s offline, which %v has just redirected", g.node, d.me, r.from)
		}
	}
}

// rebalance runs the real Rebalancer, which knows no detours, and holds shards back as node does.
func (n *node) rebalance() {
	if n.rebalancer == nil {
		n.rebalancer = rebalance.New(n.name, n.set, n.routing.hub, slog.New(slog.DiscardHandler))
		n.rebalancer.Busy = n.awaitsDevices
	}

	groups := slices.Clone(n.set.RaftGroups())
	var wasChanging []bool
	for _, g := range groups {
		wasChanging = append(wasChanging, g.Changing())
	}
	n.rebalancer.Tick(n.agent.view)
	for i, g := range groups {
		if g.Changing() && !wasChanging[i] {
			n.lately.handed(g.ID(), n.world.now)
		}
	}
}

func (n *node) awaitsDevices(shard uint32, own balance.Handicap) bool {
	justBegun := n.drain != nil && n.world.now-n.drain.began < limits.RedirectWait.Microseconds()+second
	mayKeep := own == 0 || own == balance.Degraded && justBegun
	r := n.shards[shard]
	return mayKeep && r != nil && r.host != nil && r.host.AwaitsRedirects()
}

// planRepairDuringDrain stands in for a long drain by devices that keep returning to the gateway. Each
// is away for a while, so every shard with users always awaits one.
func (w *world) planRepairDuringDrain() {
	gateway, dying := w.nodes[1], w.nodes[2+w.random.IntN(3)]
	start, end := w.now, w.now+w.shape.chaos-second
	for _, d := range w.devices {
		d.home = gateway
	}

	var redirectNext func()
	redirectNext = func() {
		if !w.healed {
			gateway.post(func() {
				gateway.redirectOne()
				for _, d := range w.devices {
					if d.redirected != nil && d.redirected.at == w.now {
						d.away = w.now + 3*second
					}
				}
			})
			w.after(300*millisecond, redirectNext)
		}
	}
	w.during(start+2*second, end, redirectNext, func() {}, "%v redirects its devices, again and again", gateway)
	w.during(start+4*second, end, func() { w.retire(dying, dead) }, func() {
		for _, group := range sorted(w.fence.groups) {
			if !w.fence.settled(group) {
				w.fault("group %d is not repaired during the drain: it is on%s", group, w.fence.groups[group].last())
			}
		}
	}, "%v dies, and is removed", dying)
}
