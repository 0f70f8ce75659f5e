package load

import (
	"errors"
	"time"

	"github.com/rookery-im/rookery/bench/load/latency"
)

// CrashReport is what has happened to the devices since Order.ExpectCrash.
type CrashReport struct {
	// Away has the time from the crash until it was drained again, for each of the dead node's devices, shortest first.
	Away []time.Duration `json:"away"`
	// ReturnedTo counts those devices by the target that has taken them.
	ReturnedTo []int `json:"returnedTo"`
	// OthersWorstP99 is that of the worst second of the deliveries whose sender and recipient were both on other nodes.
	OthersWorstP99 time.Duration `json:"othersWorstP99"`
}

// crash follows the devices while a node is dead.
type crash struct {
	target uint16
	at     int64
	states []crashState // by conn
	report CrashReport

	second     *latency.Histogram // of the others' deliveries
	secondEnds int64
}

// crashState is what a crash has done to a device.
type crashState uint8

const (
	unaffected crashState = iota
	away
	returned
)

var errCrashed = errors.New("the node has crashed")

func newCrash(target, targets, conns int, now int64) *crash {
	return &crash{
		target: uint16(target), at: now, states: make([]crashState, conns),
		report: CrashReport{ReturnedTo: make([]int, targets)}, second: latency.New(),
	}
}

// isOnDeadNode is false if k is nil.
func (k *crash) isOnDeadNode(c *conn) bool { return k != nil && c.target == k.target }

// onLive records the first return of one of the dead node's devices. A probe is no device.
func (k *crash) onLive(i int, c *conn, now int64) {
	if k.states[i] != away || c.user < 0 {
		return
	}
	k.states[i] = returned
	k.report.Away = append(k.report.Away, time.Duration(now-k.at))
	k.report.ReturnedTo[c.target]++
}

func (k *crash) onDeliver(sender, recipient int, took time.Duration, now int64) {
	if k.states[sender] != unaffected || k.states[recipient] != unaffected {
		return
	}
	if now >= k.secondEnds {
		k.endSecond()
		k.secondEnds = now + int64(time.Second)
	}
	k.second.Record(took)
}

func (k *crash) endSecond() {
	k.report.OthersWorstP99 = max(k.report.OthersWorstP99, k.second.Quantile(99))
	k.second = latency.New()
}

func (k *crash) end() *CrashReport {
	k.endSecond()
	return &k.report
}
