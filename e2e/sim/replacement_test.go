package sim

import (
	"os"
	"testing"
	"testing/cryptotest"

	"github.com/rookery-im/rookery/cluster/control"
)

// A node is off for so long that its replicas move. During that move another node is lost for good,
// and the first one returns. Every group must elect a leader again.
func TestLossDuringAMove(t *testing.T) {
	losses := 0
	for seed := range seeds(t, seedCount(t)) {
		cryptotest.SetGlobalRandom(t, seed)
		w := newWorld(seed, os.Getenv("SIM_TRACE") == "all", func(s *shape) { s.nodes, s.chaos = max(s.nodes, 4), 8*second })
		w.theme, w.quiet = lossDuringMove, 20
		if w.guarded(); len(w.faults) > 0 {
			w.report(t)
			return
		}
		losses += w.stats.wipes
	}
	if losses < int(seedCount(t))/2 {
		t.Errorf("a node was lost during a move in only %d of %d runs", losses, seedCount(t))
	}
}

// planLossDuringMove loses the second node right after one of the move's first promotions and removals.
// Both nodes stay off until all is healed.
func (w *world) planLossDuringMove() {
	slots := w.random.Perm(len(w.machines))
	off, lost := w.machines[slots[0]], w.machines[slots[1]]
	changes, end := 1+w.random.IntN(4), w.now+w.shape.chaos

	var loseInTime func()
	loseInTime = func() {
		switch {
		case w.healed:
		case w.stats.promotions+w.stats.removals >= changes:
			lost.lose()
			lost.replacing = true
		default:
			w.after(millisecond, loseInTime)
		}
	}
	w.during(w.now+second, end, func() {
		off.crash(powerCut)
		w.takeForLost(off, end)
		loseInTime()
	}, func() {}, "n%d is off, and n%d is lost after %d changes of voters", off.number, lost.number, changes)
}

// One node of three is dead. The operator joins a new node and removes the dead one, and the newcomer
// stops while it is filled. The other two nodes have all data, so no group may stop.
func TestNewcomerStops(t *testing.T) {
	for seed := range seeds(t, max(2, seedCount(t)/2)) {
		cryptotest.SetGlobalRandom(t, seed)
		w := newWorld(seed, os.Getenv("SIM_TRACE") == "all", func(s *shape) { s.nodes, s.shards, s.chaos = 3, 6, 20*second })
		w.theme, w.quiet = newcomerStops, 40
		if w.guarded(); len(w.faults) > 0 {
			w.report(t)
			return
		}
	}
}

// planNewcomerStops stops the newcomer right after one of its first promotions. It stays off until all is healed.
func (w *world) planNewcomerStops() {
	old, promotions := w.anyNode(), 1+w.random.IntN(3)
	removeAfter, how := w.between(0, 2*second), []end{killed, powerCut}[w.random.IntN(2)]
	end := w.now + w.shape.chaos - millisecond

	var newcomer *node
	var stopInTime func()
	stopInTime = func() {
		switch {
		case w.healed:
		case w.stats.promotions >= promotions:
			newcomer.crash(how)
		default:
			w.after(millisecond, stopInTime)
		}
	}
	w.during(w.now+second, end, func() {
		old.retired = true
		old.lose()
	}, func() {}, "%v dies", old)
	w.during(w.now+3*second, end, func() {
		newcomer = w.newcomer()
		w.machines = append(w.machines, newcomer)
		newcomer.start()
		isReady := func() bool { return w.fence.charter.state(newcomer) == control.Ready }
		w.once(end, isReady, func() { w.after(removeAfter, func() { w.remove(old, func() {}) }) })
		stopInTime()
	}, func() {
		if newcomer.up {
			w.fault("%v was never promoted", newcomer)
		}
		for _, group := range sorted(w.fence.groups) {
			if !w.bounds.accepts(group) {
				w.fault("group %d has stopped: it is on%s", group, w.fence.groups[group].last())
			}
		}
	}, "a node joins, %v is removed, and the newcomer is %v after %d promotions", old, how, promotions)
}
