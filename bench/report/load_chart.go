package report

import (
	"cmp"
	"fmt"
	"math"
	"slices"

	"gonum.org/v1/plot"
	"gonum.org/v1/plot/plotter"
	"gonum.org/v1/plot/vg"
	"gonum.org/v1/plot/vg/draw"
)

const loadChartHeight = 7 * vg.Centimeter

// byLoad returns the phases of the last measured chat type, lowest rate first. If two phases have the same rate, it
// keeps the later one, because a search repeats a rate to confirm it.
func (r *Result) byLoad() (all []Phase) {
	for _, p := range slices.Backward(r.Phases) {
		isOtherLoad := len(all) > 0 && p.Chats != all[0].Chats
		isRepeated := slices.ContainsFunc(all, func(later Phase) bool { return later.OfferedDeliveries == p.OfferedDeliveries })
		if p.OfferedDeliveries > 0 && !isOtherLoad && !isRepeated {
			all = append(all, p)
		}
	}
	slices.SortFunc(all, func(a, b Phase) int { return cmp.Compare(a.OfferedDeliveries, b.OfferedDeliveries) })
	return all
}

// loadChart plots latency against load. It returns no chart for a run at a single rate.
func loadChart(r *Result) ([]chart, error) {
	lines := make([]line, 2)
	for _, p := range r.byLoad() {
		if q := p.DeliverMs; q != nil {
			lines[0].points = append(lines[0].points, plotter.XY{X: p.OfferedDeliveries, Y: max(q.P50, 0.001)})
			lines[1].points = append(lines[1].points, plotter.XY{X: p.OfferedDeliveries, Y: max(q.P99, 0.001)})
		}
	}
	if len(lines[0].points) < 2 {
		return nil, nil
	}

	p := plot.New()
	p.X.Label.Text, p.Y.Label.Text = "offered load, deliveries per second", "ms"
	p.Y.Scale, p.Y.Tick.Marker = plot.LogScale{}, decades{}
	legend := []legendEntry{{"p50", cssColour(colours()[0])}, {"p99", cssColour(colours()[1])}}
	for i, l := range lines {
		p.Add(&plotter.Scatter{XYs: l.points, GlyphStyle: draw.GlyphStyle{Color: colours()[i], Radius: 3, Shape: draw.CircleGlyph{}}})
	}
	if r.TargetP99Ms > 0 {
		lines = append(lines, line{points: plotter.XYs{{Y: r.TargetP99Ms}, {X: p.X.Max, Y: r.TargetP99Ms}}})
		legend = append(legend, legendEntry{"target p99", cssColour(colours()[2])})
	}
	p.X.Min, p.X.Max = 0, p.X.Max*1.05 // room for the last label
	p.Y.Min, p.Y.Max = math.Pow10(int(math.Floor(math.Log10(p.Y.Min)))), math.Pow10(int(math.Floor(math.Log10(p.Y.Max)))+1)
	svg, err := render(p, lines, loadChartHeight)
	if err != nil {
		return nil, fmt.Errorf("report: chart of latency against load: %w", err)
	}
	return []chart{{Title: "Delivery latency against load", SVG: svg, Legend: legend}}, nil
}
