package report

import (
	"fmt"
	"time"

	"github.com/rookery-im/rookery/bench/load/latency"
	"github.com/rookery-im/rookery/bench/machine"
)

// Part identifies one of several load generators that run a benchmark together.
type Part struct {
	Index   int       `json:"index"` // from 1
	Of      int       `json:"of"`
	StartAt time.Time `json:"startAt"`
	Cluster string    `json:"cluster,omitempty"` // the cluster's id, if the generator reached the cluster
	// LateSeconds is how long after StartAt the generator became ready, or 0 if it was ready in time.
	LateSeconds float64 `json:"lateSeconds,omitempty"`
}

// PartsMax is the maximum of Part.Of.
const PartsMax = 1000

func (p Part) String() string { return fmt.Sprintf("part %d/%d", p.Index, p.Of) }

// Share returns the part's share of a total. The shares of all parts add up to the total exactly.
func (p Part) Share(total int) int { return total*p.Index/p.Of - total*(p.Index-1)/p.Of }

// Generator is one part of a merged result.
type Generator struct {
	Part    Part            `json:"part"`
	Machine machine.Machine `json:"machine"`
	Command []string        `json:"command"`
}

// Histograms are the source of a phase's latency percentiles, keyed by kind of latency. Only a part's result keeps them, for the
// merge.
type Histograms map[string]*latency.Histogram

// The kinds of latency.
const (
	Sent       = "sent"
	Deliver    = "deliver"
	Receipt    = "receipt"
	LastMember = "lastMember"
	Attempt    = "attempt"
	Ping       = "ping"
	Hello      = "hello"
	Visit      = "visit"
	Late       = "late"
)

// plus returns the sum of h and another part's histograms. It modifies neither operand.
func (h Histograms) plus(other Histograms) Histograms {
	sum := Histograms{}
	for _, each := range []Histograms{h, other} {
		for kind, histogram := range each {
			if sum[kind] == nil {
				sum[kind] = latency.New()
			}
			sum[kind].Add(histogram)
		}
	}
	return sum
}

// SetLatencies computes a phase's percentiles and curves from its histograms.
func (p *Phase) SetLatencies(h Histograms) {
	p.SentMs, p.DeliverMs, p.ReceiptMs = h[Sent].Quantiles(), h[Deliver].Quantiles(), h[Receipt].Quantiles()
	p.LastMemberMs, p.PingMs, p.HelloMs = h[LastMember].Quantiles(), h[Ping].Quantiles(), h[Hello].Quantiles()
	p.VisitMs, p.LateMs = h[Visit].Quantiles(), h[Late].Quantiles()
	if p.Refused > 0 {
		p.AttemptMs = h[Attempt].Quantiles()
	}
	p.Curves = map[string][]latency.Point{}
	for _, kind := range []string{Sent, Deliver, Receipt, Ping} {
		if c := h[kind].Curve(); c != nil {
			p.Curves[kind] = c
		}
	}
}

// Latencies returns the percentiles of a step, including its warm-up.
func (h Histograms) Latencies() *Latencies {
	return &Latencies{
		SentMs: h[Sent].Quantiles(), DeliverMs: h[Deliver].Quantiles(), ReceiptMs: h[Receipt].Quantiles(),
		VisitMs: h[Visit].Quantiles(), AttemptMs: h[Attempt].Quantiles(),
	}
}
