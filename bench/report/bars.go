package report

import (
	"cmp"
	_ "embed"
	"slices"

	"github.com/rookery-im/rookery/bench/load/latency"
)

// BarsTemplate defines the HTML templates "bars", which draws a []BarChart, and "barStyle", its CSS.
//
//go:embed bars.html
var BarsTemplate string

// BarChart compares values on a linear scale from zero.
type BarChart struct {
	Title, Unit string
	Better      Better
	Bars        []Bar
}

// Bar is one value. Text stands beside it.
type Bar struct {
	Label, Text string
	Value       float64
	Muted       bool
}

// Percent returns the length of a bar, relative to the longest.
func (c BarChart) Percent(b Bar) float64 {
	if b.Value <= 0 {
		return 0
	}
	longest := b.Value
	for _, other := range c.Bars {
		longest = max(longest, other.Value)
	}
	return 100 * b.Value / longest
}

// Caption returns the unit, and which direction is better.
func (c BarChart) Caption() string {
	unit := cmp.Or(map[string]string{"s": "seconds", "B": "bytes"}[c.Unit], c.Unit)
	return unit + map[Better]string{Higher: "; higher is better", Lower: "; lower is better"}[c.Better]
}

// phaseBars compares the phases of a result.
func phaseBars(r *Result) []BarChart {
	charts := []BarChart{
		{Title: "Throughput", Unit: "messages/s", Better: Higher},
		{Title: "Server CPU per message", Unit: "µs", Better: Lower},
		{Title: "Delivery latency, median", Unit: "ms", Better: Lower},
		{Title: "Delivery latency, 99th percentile", Unit: "ms", Better: Lower},
		{Title: "Server memory", Unit: "MB", Better: Lower},
	}
	for _, p := range r.Phases {
		var deliver latency.Quantiles
		if p.DeliverMs != nil {
			deliver = *p.DeliverMs
		}
		throughput := p.Rate
		if p.Offered > 0 { // the bench has chosen it
			throughput = 0
		}
		for i, v := range []float64{throughput, p.ServerCPUPerMillion, deliver.P50, deliver.P99, float64(p.ResidentBytes) / 1e6} {
			if v > 0 {
				charts[i].Bars = append(charts[i].Bars, Bar{Label: p.Name, Text: Number(v), Value: v})
			}
		}
	}
	return slices.DeleteFunc(charts, func(c BarChart) bool { return len(c.Bars) < 2 })
}
