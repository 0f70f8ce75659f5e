package report

import (
	"slices"
	"strings"

	"github.com/rookery-im/rookery/bench/load/latency"
)

// Browsers has the figures of the scenario browsers. docs/internals/benchmarks.md numbers its steps.
type Browsers struct {
	SimulatedSockets bool `json:"simulatedSockets"`

	LoopBusy             float64 `json:"loopBusy"`                      // in step 3, summed over the loops
	LoopBusyPercent      float64 `json:"loopBusyPercent"`               // the loops' mean
	Collections          float64 `json:"collections"`                   // in step 3
	HeartbeatMicros      float64 `json:"heartbeatMicros,omitempty"`     // all CPU of the second rest, over the heartbeats
	LiveHeapBytes        float64 `json:"liveHeapBytes"`                 // after step 3 and two collections
	MostBytesPerSession  float64 `json:"mostBytesPerSession"`           // peak anonymous memory up to the end of step 3
	RefusedSends         float64 `json:"refusedSends"`                  // in step 3
	GarbagePerHeartbeat  float64 `json:"garbagePerHeartbeat,omitempty"` // all allocations of the second rest, over the heartbeats
	OpenChatBytes        float64 `json:"openChatBytes,omitempty"`       // growth of the live heap in step 2, for each open chat
	StayersLongestWaitMs float64 `json:"stayersLongestWaitMs"`          // for a sent, a delivery or a pong in step 5
	StayersShedSends     float64 `json:"stayersShedSends"`              // refused in step 5, and sent again
	Left                 float64 `json:"left"`
	CutSeconds           float64 `json:"cutSeconds"`
	LeaveSeconds         float64 `json:"leaveSeconds"`
	EmptyHeapBytes       float64 `json:"emptyHeapBytes"`
	IdleHeapBytes        float64 `json:"idleHeapBytes"`
	Heartbeats           float64 `json:"heartbeats"`
	OpenChats            float64 `json:"openChats"`
	Hibernated           float64 `json:"hibernated"`
	ConnectsPerSecond    float64 `json:"connectsPerSecond"`
}

// Crash has the figures of --kill-one.
type Crash struct {
	Clients            float64 `json:"clients"`           // of the dead node
	MedianAwaySeconds  float64 `json:"medianAwaySeconds"` // from the kill until such a client is drained again
	LongestAwaySeconds float64 `json:"longestAwaySeconds"`
	MostShares         float64 `json:"mostShares"`       // the most of them that one survivor took, over an equal share
	OthersWorstP99Ms   float64 `json:"othersWorstP99Ms"` // of one second's deliveries among the other clients
}

const browsersPrefix = "browsers."

// zeroIsMeasured reports whether 0 is a value of a figure, and does not mean that it is left out.
func zeroIsMeasured(name string) bool {
	figure, isOfBrowsers := strings.CutPrefix(name, browsersPrefix)
	return isOfBrowsers && !slices.Contains([]string{"openChatBytes", "garbagePerHeartbeat", "heartbeatMicros"}, figure)
}

// figures include those that are 0, which is the aim for some, if the run has reached its last step.
func (b *Browsers) figures() []place {
	if b == nil {
		return nil
	}
	figure := func(name string, at *float64, unit string, better Better) place {
		return place{Figure{browsersPrefix + name, *at, unit, better}, at}
	}
	all := []place{
		figure("loopBusy", &b.LoopBusy, "of one loop", Lower),
		figure("loopBusyPercent", &b.LoopBusyPercent, "%", Lower),
		figure("collections", &b.Collections, "", Lower),
		figure("heartbeatMicros", &b.HeartbeatMicros, "µs", Lower),
		figure("liveHeapBytes", &b.LiveHeapBytes, "B", Lower),
		figure("mostBytesPerSession", &b.MostBytesPerSession, "B", Lower),
		figure("refusedSends", &b.RefusedSends, "", Lower),
		figure("garbagePerHeartbeat", &b.GarbagePerHeartbeat, "B", Lower),
		figure("openChatBytes", &b.OpenChatBytes, "B", Lower),
		figure("stayersLongestWaitMs", &b.StayersLongestWaitMs, "ms", Lower),
		figure("stayersShedSends", &b.StayersShedSends, "", Lower),
		figure("left", &b.Left, "sessions", Neither),
		figure("cutSeconds", &b.CutSeconds, "s", Neither),
		figure("leaveSeconds", &b.LeaveSeconds, "s", Lower),
		figure("emptyHeapBytes", &b.EmptyHeapBytes, "B", Lower),
		figure("idleHeapBytes", &b.IdleHeapBytes, "B", Lower),
		figure("heartbeats", &b.Heartbeats, "", Neither),
		figure("openChats", &b.OpenChats, "", Neither),
		figure("hibernated", &b.Hibernated, "sessions", Higher),
		figure("connectsPerSecond", &b.ConnectsPerSecond, "/s", Higher),
	}
	endedEarly := b.StayersLongestWaitMs == 0
	return slices.DeleteFunc(all, func(p place) bool { return p.Value == 0 && (endedEarly || !zeroIsMeasured(p.Name)) })
}

// LongestWait is the longest time to a sent, a delivery or a pong, in milliseconds.
func (p *Phase) LongestWait() (ms float64) {
	for _, q := range []*latency.Quantiles{p.SentMs, p.DeliverMs, p.PingMs} {
		if q != nil {
			ms = max(ms, q.Max)
		}
	}
	return ms
}
