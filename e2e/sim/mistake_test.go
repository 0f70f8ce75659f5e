package sim

import (
	"cmp"
	"log/slog"
	"os"
	"strconv"
	"testing"
	"testing/cryptotest"
	"time"

	"github.com/rookery-im/rookery/cluster/clock"
	"github.com/rookery-im/rookery/cluster/control"
	"github.com/rookery-im/rookery/cluster/control/service"
	"github.com/rookery-im/rookery/cluster/route"
	"github.com/rookery-im/rookery/internal/domain/limits"
)

// mistaken is the number of the node whose clock and limits are wrong.
const mistaken = 2

// wrongClocks are the errors of its clock.
var wrongClocks = []time.Duration{40 * 24 * time.Hour, -40 * 24 * time.Hour, 9 * time.Hour, -9 * time.Hour}

// By one node's clock or by its time to live, waiting messages are too old and absent devices are
// gone for good. Whatever else fails, the cluster loses none of them, and misdates no message.
func TestOneNodesMistake(t *testing.T) {
	for seed := range seeds(t, max(4, seedCount(t)/2)) {
		cryptotest.SetGlobalRandom(t, seed)
		w := newWorld(seed, os.Getenv("SIM_TRACE") == "all")
		w.theme = oneMistake
		if seed%3 != 0 { // or else it is right at first
			w.nodes[mistaken].skew = wrongClocks[seed%4].Milliseconds()
		}
		if w.guarded(); len(w.faults) > 0 {
			w.report(t)
			return
		}
	}
}

func (w *world) planWrongClock(from, to micros) {
	n, off := w.nodes[mistaken], wrongClocks[w.random.IntN(len(wrongClocks))]
	w.during(from, to, func() { n.skew = off.Milliseconds() }, func() { n.skew = 0 }, "the clock of n%d is off by %v", n.number, off)
}

// checkDate checks the time of a message that was accepted.
func (w *world) checkDate(hybrid uint64) {
	dated := time.UnixMilli(int64(hybrid >> 16))
	if off := dated.Sub(w.mono()); w.theme == oneMistake && (off > clock.Tolerance || off < -time.Hour) {
		w.fault("a message is dated %v off", off)
	}
}

func (n *node) limits() control.Limits {
	if n.world.theme == oneMistake && n.number == mistaken {
		return control.Limits{TimeToLive: 500 * time.Millisecond}
	}
	return control.Limits{TimeToLive: limits.TimeToLive}
}

// newClock returns nil in the other themes. There the actors meet each leap of the wall clock,
// as they do on a node alone.
func (n *node) newClock() *clock.Clock {
	if n.world.theme != oneMistake {
		return nil
	}
	c := clock.Simulated(func() (time.Time, time.Duration) {
		return time.UnixMilli(int64(n.wall())), time.Duration(n.world.now) * time.Microsecond
	}, time.Time{}, slog.New(slog.DiscardHandler))
	c.SetStored(epoch)
	return c
}

func (n *node) clocks() route.Clocks {
	if n.clock == nil {
		return nil
	}
	return n.clock
}

func (n *node) latest() uint64 {
	if n.clock == nil {
		return n.wall()
	}
	return n.clock.LatestMillis()
}

func (n *node) expiry() uint64 {
	if n.clock == nil {
		return n.wall()
	}
	return n.clock.ExpiryMillis()
}

func (n *node) settled() bool { return n.clock == nil || n.clock.Settled() }

// stated has only the mistake. The defaults of the other nodes hold against it.
func (n *node) stated() service.Values {
	if n.limits().TimeToLive == limits.TimeToLive {
		return service.Values{}
	}
	return n.limits().Values()
}

// timeToLive returns a function that gives the value in force on the node.
func (n *node) timeToLive() func() time.Duration {
	var seen *control.View
	inForce := n.limits().TimeToLive
	return func() time.Duration {
		if v := n.agent.view; v != seen {
			nanos, _ := strconv.ParseInt(v.Inheritance(n.member(), v.Settings())["time-to-live"].Value, 10, 64)
			seen, inForce = v, cmp.Or(time.Duration(nanos), n.limits().TimeToLive)
		}
		return inForce
	}
}
