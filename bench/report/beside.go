package report

import (
	"fmt"
	"math"
	"strings"
)

// Beside compares a run with one that another binary made at the same time. A ratio below 1 means
// that this run needed less for the same work.
type Beside struct {
	Binary string `json:"binary"`
	// Ratios are over all phases, each of which weighs as much as it has cost.
	CPURatio  float64       `json:"cpuRatio,omitempty"`
	LoopRatio float64       `json:"loopRatio,omitempty"`
	Phases    []PhaseRatios `json:"phases,omitempty"`
	// Result is the other binary's own.
	Result *Result `json:"result,omitempty"`
}

// PhaseRatios are those of one phase: of the server's CPU, and of the time that its event loops were busy.
type PhaseRatios struct {
	Name      string  `json:"name"`
	CPURatio  float64 `json:"cpuRatio,omitempty"`
	LoopRatio float64 `json:"loopRatio,omitempty"`
}

const besidePrefix = "beside."

// sameLoad is the share by which the work of two open loops may differ, beyond chance. A higher rate
// makes larger batches, so the costs at two rates cannot be compared.
const sameLoad = 0.1

// SetBeside compares r with the other binary's run, which has the same phases. A fault in that run invalidates r.
func (r *Result) SetBeside(binary string, other *Result) {
	r.Beside = &Beside{Binary: binary, Result: other}
	r.Note("two servers shared the machine, so latency and maximum throughput are not representative of a single server")
	for _, why := range other.Invalid {
		r.Invalidate("beside: %s", why)
	}
	if err := other.Failed(); err != nil {
		r.Invalidate("beside: %v", err)
	}

	var cpu, loop quotient
	for i := range min(len(r.Phases), len(other.Phases)) {
		ours, theirs := &r.Phases[i], &other.Phases[i]
		ourWork, theirWork := work(ours, theirs)
		r.judgeBeside(ours, theirs, ourWork, theirWork)
		r.Beside.Phases = append(r.Beside.Phases, PhaseRatios{
			Name:      ours.Name,
			CPURatio:  cpu.add(ours.cpuSeconds(), theirs.cpuSeconds()*ourWork/theirWork),
			LoopRatio: loop.add(ours.LoopSeconds, theirs.LoopSeconds*ourWork/theirWork),
		})
	}
	r.Beside.CPURatio, r.Beside.LoopRatio = cpu.ratio(), loop.ratio()
}

// cpuSeconds is the server's CPU in a phase. The Seconds of a round of messages leave out the wait
// for its last acks, so its cores do not give that.
func (p *Phase) cpuSeconds() float64 {
	if p.Messages > 0 {
		return p.ServerCPUPerMillion * float64(p.Messages) / 1e6
	}
	return p.ServerCores * p.Seconds
}

// work returns how much two phases did of what the first did most: deliveries, messages, visits or
// heartbeats. The work of a phase at rest is its seconds.
func work(a, b *Phase) (ofA, ofB float64) {
	counts := func(p *Phase) []float64 {
		return []float64{p.Seconds, p.DeliveriesPerSecond * p.Seconds, float64(p.Messages), float64(p.Visits), float64(p.Heartbeats)}
	}
	inB := counts(b)
	for i, n := range counts(a) {
		if n > ofA {
			ofA, ofB = n, inB[i]
		}
	}
	return ofA, ofB
}

// judgeBeside records what makes the ratios of a phase doubtful.
func (r *Result) judgeBeside(ours, theirs *Phase, ourWork, theirWork float64) {
	isOpenLoop := ours.Offered+ours.OfferedVisits > 0
	if isOpenLoop && math.Abs(ourWork-theirWork) > sameLoad*ourWork+3*math.Sqrt(ourWork) {
		r.Invalidate("%s: the two servers had different loads, %.0f and %.0f: lower the rate", ours.Name, ourWork, theirWork)
	}
	if ours.Checkpoints != theirs.Checkpoints && min(ours.Checkpoints, theirs.Checkpoints) == 0 {
		r.Note("%s: only one of the two servers made a checkpoint", ours.Name)
	}
}

// quotient sums the costs of both sides.
type quotient struct{ ours, theirs float64 }

// add counts a phase and returns its ratio, or 0 if a side's cost is not known.
func (q *quotient) add(ours, theirs float64) float64 {
	if known := ours > 0 && theirs > 0 && !math.IsInf(theirs, 0); !known {
		return 0
	}
	q.ours, q.theirs = q.ours+ours, q.theirs+theirs
	return ours / theirs
}

func (q *quotient) ratio() float64 {
	if q.theirs == 0 {
		return 0
	}
	return q.ours / q.theirs
}

// medianOfOthers combines the other binary's runs as Median does. It leaves out their list, because each of runs has its own.
func medianOfOthers(runs []Result) *Result {
	var others []Result
	for i := range runs {
		if b := runs[i].Beside; b != nil { // a run that ended early has none
			others = append(others, *b.Result)
		}
	}
	combined := Median(others)
	combined.Runs = nil
	return combined
}

// addFigures lists the ratios.
func (b *Beside) addFigures(add func(name string, at *float64, unit string, better Better)) {
	if b == nil {
		return
	}
	add(besidePrefix+"cpuRatio", &b.CPURatio, "times", Lower)
	add(besidePrefix+"loopRatio", &b.LoopRatio, "times", Lower)
	for i := range b.Phases {
		p, prefix := &b.Phases[i], fmt.Sprintf("%sphases.%d.", besidePrefix, i)
		add(prefix+"cpuRatio", &p.CPURatio, "times, in "+p.Name, Lower)
		add(prefix+"loopRatio", &p.LoopRatio, "times, in "+p.Name, Lower)
	}
}

// besideLabel is the same for a phase as for all, because the unit names the phase.
func besideLabel(name string) string {
	if strings.HasSuffix(name, "loopRatio") {
		return "Event loop busy time, relative to the other binary"
	}
	return "Server CPU, relative to the other binary"
}
