package shard

import (
	"testing"
	"testing/synctest"
	"time"
)

// The first stalled sync must not stall the sockets, although nothing was slow before it.
// Another goroutine runs the loop meanwhile, and the round that made the sync continues as if
// only the disk had been slow.
func TestFirstStallLeavesTheLoop(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var n *solo
		stalls := 0
		n = newSolo(t, func(c *Config) {
			c.SyncWait = 10 * time.Millisecond
			c.RunLoop = func(back func() bool) {
				stalls++
				n.want("append 1")
				if back() || n.set.Idle() || n.set.Pending() {
					t.Errorf("back %v, idle %v, pending %v while a sync is out", back(), n.set.Idle(), n.set.Pending())
				}
				n.set.Tick()
				if err := n.g.Read(2); err != nil {
					t.Error(err)
				}
				n.round() // returns, though the sync has not
				n.want()
				close(n.log.gate)
				(<-n.posted)() // the goroutine that waited for the sync reclaims the loop
				if !back() {
					t.Error("woken, but the loop is not wanted back")
				}
				n.round()
				n.want("sync") // the goroutine that made the sync handles what depends on it
			}
		})
		n.lead()
		for len(n.posted) > 0 {
			<-n.posted
		}
		for life := range 2 { // the stall timer also restarts after an idle period
			n.set.average = 0
			n.log.gate, n.log.entered = make(chan struct{}), nil
			n.propose(1, "a=1")
			begin := time.Now()
			n.round()
			n.want("apply a=1", "committed 1", "confirmed 2")
			took := time.Since(begin)
			if stalls != life+1 || took < 10*time.Millisecond || took > 20*time.Millisecond {
				t.Errorf("%d stalls, the loop was blocked for %v", stalls, took)
			}
			time.Sleep(time.Second)
		}
	})
}

// Fast syncs never cause a handoff, and the timer stops after the last one.
func TestNoHandoffForFastSyncs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newHandoff(10*time.Millisecond, func(func() bool) { t.Error("the loop was handed off") })
		for number := range uint64(2000) {
			r.sync(number+1, func() { time.Sleep(100 * time.Microsecond) }, func() { t.Error("woken") })
		}
		if !r.watched.Load() {
			t.Error("the timer is not armed")
		}
		time.Sleep(30 * time.Millisecond)
		if r.watched.Load() {
			t.Error("the timer is still armed without syncs")
		}
		r.stop()
	})
}
