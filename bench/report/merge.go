package report

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"slices"
)

// Merge combines all parts of a run into one result. Each part's users send only to each other, so the counts and the histograms
// add up exactly. The server metrics come from part 1.
func Merge(files []File) (*Result, error) {
	parts, err := inOrder(files)
	if err != nil {
		return nil, err
	}
	r := clone(*parts[0].Result)
	r.Part, r.Missed, r.MissedBecause, r.Met = nil, nil, nil, nil
	r.Phases, r.Timeline = slices.Clone(r.Phases), slices.Clone(r.Timeline)
	for _, part := range parts[1:] {
		r.add(part.Result)
	}
	for _, part := range parts {
		r.Generators = append(r.Generators, Generator{*part.Part, part.Machine, part.Command})
	}
	r.Invalid = byPart(parts, func(r *Result) []string { return r.Invalid })
	r.Notes = byPart(parts, func(r *Result) []string { return r.Notes })
	r.Problems = byPart(parts, func(r *Result) []string { return r.Problems })

	for i := range r.Phases {
		r.Phases[i].finishMerge()
	}
	if r.Population != "" {
		r.SetTraffic()
	} else if n := len(r.Phases); r.DeliverMs != nil && n > 0 {
		r.SentMs, r.DeliverMs = r.Phases[n-1].SentMs, r.Phases[n-1].DeliverMs
	}
	if r.TargetP99Ms > 0 {
		r.SetHighestStep()
	}
	r.FindBottleneck()
	r.DropUndefined()
	return &r, nil
}

// byPart collects the texts of all parts, without duplicates. A text that only some parts have is prefixed with the
// part that it came from.
func byPart(parts []File, texts func(*Result) []string) (all []string) {
	for _, part := range parts {
		for _, text := range texts(part.Result) {
			if slices.ContainsFunc(parts, func(other File) bool { return !slices.Contains(texts(other.Result), text) }) {
				text = fmt.Sprintf("%s: %s", part.Part, text)
			}
			all = appendOnce(all, text)
		}
	}
	return all
}

func (r *Result) add(part *Result) {
	r.Account(r.Tally.Plus(part.Tally))
	r.Valid = r.Valid && part.Valid
	r.SetupMessages += part.SetupMessages
	r.LostConnections += part.LostConnections
	r.Sessions += part.Sessions
	r.Accounts += part.Accounts
	r.RecoverSeconds, r.MaxStallMs = max(r.RecoverSeconds, part.RecoverSeconds), max(r.MaxStallMs, part.MaxStallMs)
	r.EmptyStallMs, r.TargetP99Ms = max(r.EmptyStallMs, part.EmptyStallMs), max(r.TargetP99Ms, part.TargetP99Ms)
	if earlier := r.Started.Sub(part.Started).Seconds(); earlier > 0 {
		r.Started, r.Seconds = part.Started, r.Seconds+earlier
	}
	r.Seconds = max(r.Seconds, part.Started.Sub(r.Started).Seconds()+part.Seconds)

	for i := range r.Phases {
		r.Phases[i].add(&part.Phases[i])
	}
	r.addTimeline(part.Timeline)
}

// addTimeline merges another part's timeline into r, including any seconds after the current end of r's timeline.
func (r *Result) addTimeline(timeline []Moment) {
	end := math.Inf(-1)
	for i := range r.Timeline {
		r.Timeline[i].add(timeline)
		end = r.Timeline[i].At
	}
	for _, m := range timeline {
		if m.At >= end+0.5 {
			r.Timeline = append(r.Timeline, m)
		}
	}
}

// add merges the measurements of another part's clients into p.
func (p *Phase) add(o *Phase) {
	if all := float64(p.Messages + o.Messages); all > 0 {
		p.ClientCPUPerMillion = (p.ClientCPUPerMillion*float64(p.Messages) + o.ClientCPUPerMillion*float64(o.Messages)) / all
	}
	p.Messages += o.Messages
	p.Offered += o.Offered
	p.OfferedVisits += o.OfferedVisits
	p.OfferedDeliveries += o.OfferedDeliveries
	p.Woke += o.Woke
	p.Pushes += o.Pushes
	p.Visits += o.Visits
	p.Heartbeats += o.Heartbeats
	p.Refused += o.Refused
	p.ClientCores += o.ClientCores
	p.ClientBusy, p.SettleSeconds = max(p.ClientBusy, o.ClientBusy), max(p.SettleSeconds, o.SettleSeconds)
	p.StealCores = max(p.StealCores, o.StealCores) // parts may share a machine
	p.Generators = slices.Concat(p.Generators, o.Generators)
	p.Series = addSeries(p.Series, o.Series)
	p.Histograms, p.WarmUpHistograms = p.Histograms.plus(o.Histograms), p.WarmUpHistograms.plus(o.WarmUpHistograms)
	codes := map[string]uint64{}
	maps.Copy(codes, p.Codes)
	for code, n := range o.Codes {
		codes[code] += n
	}
	p.Codes = codes

	if p.Step {
		p.Rate += o.Rate
		p.DeliveriesPerSecond += o.DeliveriesPerSecond
	} else if longest := max(p.Seconds, o.Seconds); longest > 0 { // the phase lasts until its slowest part finishes
		p.DeliveriesPerSecond = (p.DeliveriesPerSecond*p.Seconds + o.DeliveriesPerSecond*o.Seconds) / longest
		p.Seconds, p.Rate = longest, float64(p.Messages)/longest
	}
}

// addSeries returns a copy of series with another part's client metrics added. The parts take their samples at
// different times, so addSeries adds to each sample the other part's mean over the same interval.
func addSeries(series, other []Second) []Second {
	sum, from := slices.Clone(series), 0.0
	for i := range sum {
		s := &sum[i]
		mean := meanBetween(other, from, s.At)
		s.Rate += mean.Rate
		s.Deliveries += mean.Deliveries
		s.ClientCores += mean.ClientCores
		from = s.At
	}
	return sum
}

// meanBetween returns the time-weighted mean of the client metrics between two times. It ignores any part of the
// interval after the last sample.
func meanBetween(series []Second, from, to float64) (mean Second) {
	i, _ := slices.BinarySearchFunc(series, from, func(s Second, at float64) int { return cmp.Compare(s.At, at) })
	if i == len(series) {
		return mean
	}
	to = min(to, series[len(series)-1].At)
	for at := from; at < to; i++ {
		s := series[i]
		weight := (min(s.At, to) - at) / (to - from)
		mean.Rate += weight * s.Rate
		mean.Deliveries += weight * s.Deliveries
		mean.ClientCores += weight * s.ClientCores
		at = s.At
	}
	return mean
}

func (p *Phase) finishMerge() {
	p.SetLatencies(p.Histograms)
	if p.WithWarmUp != nil {
		p.WithWarmUp = p.WarmUpHistograms.Latencies()
	}
	p.Histograms, p.WarmUpHistograms = nil, nil
	// The server metrics come from part 1. They cover the messages of all parts only if the phase is a step, so other
	// phases get no per-message costs.
	if p.Step && p.Rate > 0 {
		p.ServerCPUPerMillion, p.ClientCPUPerMillion = 1e6*p.ServerCores/p.Rate, 1e6*p.ClientCores/p.Rate
		p.BytesWrittenPerMessage = float64(p.BytesWritten) / p.Seconds / p.Rate
	}
}

// add finds the same second in another part's timeline, and merges it into m. A Moment has no histogram to merge, so m
// takes the higher of the two parts' latencies.
func (m *Moment) add(timeline []Moment) {
	i, _ := slices.BinarySearchFunc(timeline, m.At-0.5, func(o Moment, at float64) int { return cmp.Compare(o.At, at) })
	if i == len(timeline) || math.Abs(timeline[i].At-m.At) > 1 {
		return
	}
	o := timeline[i]
	m.Rate += o.Rate
	m.Deliveries += o.Deliveries
	m.Visits += o.Visits
	m.Errors += o.Errors
	m.Connections += o.Connections
	m.P50Ms, m.P99Ms = max(m.P50Ms, o.P50Ms), max(m.P99Ms, o.P99Ms)
}
