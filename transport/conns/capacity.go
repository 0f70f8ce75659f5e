package conns

import (
	"time"

	"github.com/rookery-im/rookery/transport/admission"
	"github.com/rookery-im/rookery/transport/poll"
)

const (
	judgeEvery = 100 * time.Millisecond

	// A sample ends when it has both, so that its mean says something.
	sampleTime       = time.Second
	sampleHeartbeats = 256

	// dueUnit is a heartbeat in every tick. Whole numbers let a connection take away exactly what it has added.
	dueUnit = 1 << 40
)

// heartbeatMeter measures what heartbeats cost the loop, for its admission.Capacity.
// Only the epoll backend times its reads, so connections with goroutines never fill a node.
type heartbeatMeter struct {
	capacity admission.Capacity
	due      uint64 // of all open connections, see dueUnit
	judged   time.Time

	// The current sample.
	began             time.Time
	before            poll.Stats
	sweeping, writing time.Duration
}

func (m *heartbeatMeter) add(interval tick)    { m.due += dueUnit / uint64(interval) }
func (m *heartbeatMeter) remove(interval tick) { m.due -= dueUnit / uint64(interval) }

func (m *heartbeatMeter) duePerSecond() float64 {
	return float64(m.due) / dueUnit / tickLength.Seconds()
}

// sample ends the current sample, if it is complete. A heartbeat is a read, a write, and a check of the timers.
func (m *heartbeatMeter) sample(now time.Time, stats poll.Stats) {
	heartbeats, passed := stats.HeartbeatReads-m.before.HeartbeatReads, now.Sub(m.began)
	if heartbeats < sampleHeartbeats || passed < sampleTime {
		return
	}

	reading := stats.HeartbeatTime - m.before.HeartbeatTime
	writes := max(stats.Writes-m.before.Writes, heartbeats)
	m.capacity.Add(admission.HeartbeatSample{
		Cost:      (reading+m.sweeping)/time.Duration(heartbeats) + m.writing/time.Duration(writes),
		PerSecond: float64(heartbeats) / passed.Seconds(),
	})
	m.began, m.before, m.sweeping, m.writing = now, stats, 0, 0
}

// judgeCapacity tells the Gate whether this loop can keep more clients.
func (c *Conns) judgeCapacity(now time.Time) {
	m := &c.meter
	if now.Sub(m.judged) < judgeEvery {
		return
	}
	m.judged = now
	m.sample(now, c.loop.Stats())
	c.Gate.SetVerdict(int(c.index), m.capacity.Judge(m.duePerSecond(), c.loop.Behind()))
}
