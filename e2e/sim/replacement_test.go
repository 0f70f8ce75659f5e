package sim

import (
	"os"
	"testing"
	"testing/cryptotest"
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
