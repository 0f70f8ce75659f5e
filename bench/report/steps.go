package report

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"
)

// A step is a phase that runs at a fixed target rate. Closed-loop phases and the trials of a rate search are not steps.
// A phase in which nodes restart counts as a step of the chat type whose traffic continues during the restart.
// Requirements are checked as follows:
//
//   - A maximum is checked in every step of each run. A message that is still in flight at the end of a step
//     counts with its latency so far.
//   - A minimum for rate, visitsPerSecond or deliveriesPerSecond is checked only in steps whose target rate is
//     above that minimum. A server that stalls and catches up within the step meets the minimum, so only a latency
//     threshold detects that outage. The closed-loop rate of the pairs scenario is always checked.
//   - If these rules select no step, the requirement is checked against the overall metric of the result.
//   - A comparison checks each step that both runs have. It fails if only one run has the metric for that step.
//     A count that is 0 in both runs meets the requirement ==0. For any other requirement, its ratio is 1.

// A maximum for these metrics is checked in every step. Costs per message are not among
// them, because a ramp's first steps are meant to be less efficient.
var (
	stepLatency = regexp.MustCompile(`^(sent|deliver|receipt|visit)Ms\.(p\d+|max)$`)
	chatLatency = regexp.MustCompile(`^(direct|groups8|groups40|mixed)\.(sentP99Ms|deliverP99Ms)$`)
	stepUsage   = regexp.MustCompile(`^(serverCores|residentBytes|maxAnonymousBytes)$`)
)

// stepValue is a figure of one step in one run.
type stepValue struct {
	step, ofRun string
	value       float64
	offered     float64 // of a rate
	uncovered   bool    // the requirement does not apply to the step
	unknown     string  // why the step lacks a figure that it should have
}

// inSteps returns the requirement's figure in each step of each run.
func (q Requirement) inSteps(r *Result) (all []stepValue) {
	runs := r.Runs
	if len(runs) == 0 {
		runs = []Result{*r}
	}
	for run := range runs {
		from := len(all)
		for _, p := range runs[run].Phases {
			switch {
			case p.Step && q.isUpper():
				all = append(all, p.values(q.figure)...)
			case p.Step && q.isLower():
				all = append(all, p.rate(q.figure))
			}
		}
		for i := from; i < len(all) && len(runs) > 1; i++ {
			all[i].ofRun = fmt.Sprintf(" of run %d", run+1)
		}
	}
	return all
}

// isOfClosedLoop reports whether a figure of the result is from no step, although steps have one of that name.
func (r *Result) isOfClosedLoop(figure string) bool { return figure == "rate" && r.Window8 != nil }

func (q Requirement) isUpper() bool { return strings.HasPrefix(q.operator, "<") }
func (q Requirement) isLower() bool { return strings.HasPrefix(q.operator, ">") }

// rate returns what a step has achieved of a rate.
func (p *Phase) rate(figure string) stepValue {
	s := stepValue{step: p.Name}
	switch figure {
	case "rate":
		s.value, s.offered = p.Rate, p.Offered
	case "deliveriesPerSecond":
		s.value, s.offered = p.DeliveriesPerSecond, p.OfferedDeliveries
	case "visitsPerSecond":
		s.value, s.offered = float64(p.Visits)/p.Seconds, p.OfferedVisits
	}
	s.uncovered = s.offered == 0
	return s
}

// values returns what a step has for a figure of the whole result, without and with its warm-up.
func (p *Phase) values(figure string) []stepValue {
	nameStart, _, _ := strings.Cut(p.Name, "-")
	chats := cmp.Or(p.Chats, nameStart) // up to release 0.7, only the name had the kind of chat

	switch chat := chatLatency.FindStringSubmatch(figure); {
	case stepUsage.MatchString(figure):
		v, measured, _ := lookUp(p, figure)
		if !measured || p.ServerUnknown != "" {
			return []stepValue{{step: p.Name, unknown: cmp.Or(p.ServerUnknown, "the server did not report it")}}
		}
		return []stepValue{{step: p.Name, value: v}}
	case stepLatency.MatchString(figure):
		return p.latencies(figure, figure)
	case chat == nil || chat[1] != chats:
		return []stepValue{{step: p.Name, uncovered: true}}
	case chat[2] == "deliverP99Ms":
		return p.latencies("deliverMs.p99", "deliverMs.p99")
	case p.AttemptMs != nil:
		return p.latencies("attemptMs.p99", "attemptMs.p99")
	}
	return p.latencies("sentMs.p99", "attemptMs.p99")
}

// latencies returns one latency of a step, and one of the step with its warm-up.
func (p *Phase) latencies(figure, withWarmUp string) []stepValue {
	s := stepValue{step: p.Name}
	kind, _, _ := strings.Cut(figure, ".")
	offered := map[string]float64{"sentMs": p.Offered, "deliverMs": p.OfferedDeliveries, "visitMs": p.OfferedVisits}
	switch v, measured, _ := lookUp(p, figure); {
	case measured:
		s.value = v
	case offered[kind] > 0:
		s.unknown = "the step has no latency samples"
	default:
		s.uncovered = true
	}

	if v, measured, _ := lookUp(p.WithWarmUp, withWarmUp); measured {
		return []stepValue{s, {step: p.Name + " with its warm-up", value: v}}
	}
	return []stepValue{s}
}

// named returns the values of one step, from all runs.
func named(all []stepValue, step string) []stepValue {
	return slices.DeleteFunc(slices.Clone(all), func(s stepValue) bool { return s.step != step })
}

func medianOf(all []stepValue) float64 {
	var values []float64
	for _, s := range all {
		values = append(values, s.value)
	}
	return middle(values)
}

// slowestStep returns the step with the highest p99 of deliveries.
func (r *Result) slowestStep() (slowest stepValue) {
	for _, s := range (Requirement{figure: "deliverMs.p99", operator: "<"}).inSteps(r) {
		if s.value > slowest.value {
			slowest = s
		}
	}
	return slowest
}
