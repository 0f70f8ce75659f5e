package report

import (
	"cmp"
	"fmt"
	"image/color"
	"math"
	"slices"
	"strings"

	"gonum.org/v1/plot"
	"gonum.org/v1/plot/plotter"
	"gonum.org/v1/plot/text"
	"gonum.org/v1/plot/vg"
	"gonum.org/v1/plot/vg/draw"
)

const (
	timelineHeight = 5 * vg.Centimeter
	// axisWidth is the same in all charts of a timeline, so that their seconds line up.
	axisWidth = 1.4 * vg.Centimeter
	// namedPhasesMost is how many names of phases fit across a chart.
	namedPhasesMost = 12
)

// curve is one value of each second.
type curve struct {
	name  string
	value func(Moment) float64
}

// timelineCharts shows what the clients saw in each second.
func timelineCharts(all []Moment, stops []Stop, background backgroundBars) (out []chart, err error) {
	if len(all) < 2 {
		return nil, nil
	}
	for _, c := range []struct {
		title       string
		logarithmic bool
		curves      []curve
	}{
		{"Throughput per second", false, []curve{
			{"deliveries", func(m Moment) float64 { return m.Deliveries }},
			{"accepted messages", func(m Moment) float64 { return m.Rate }},
			{"reconnects", func(m Moment) float64 { return m.Visits }},
		}},
		{"Delivery latency, ms", true, []curve{{"p50", func(m Moment) float64 { return m.P50Ms }}, {"p99", func(m Moment) float64 { return m.P99Ms }}}},
		{"Errors: refused sends, lost connections and failed connection attempts", false, []curve{{"", func(m Moment) float64 { return float64(m.Errors) }}}},
		{"Connections", false, []curve{{"", func(m Moment) float64 { return float64(m.Connections) }}}},
	} {
		lines, highest := timelineLines(all, c.curves, c.logarithmic)
		if len(lines) == 0 {
			continue
		}
		var legend []legendEntry // in the page, because a browser's font may be wider than the plot's
		for i := range lines {
			if lines[i].name != "" {
				legend = append(legend, legendEntry{lines[i].name, cssColour(colours()[i])})
			}
			lines[i].name = ""
		}
		p := timelinePlot(all, lines, highest, c.logarithmic)
		markStops(p, stops)
		if isLatency := c.logarithmic; isLatency {
			p.Add(background)
			legend = append(legend, background.legend()...)
		}
		svg, err := render(p, lines, timelineHeight)
		if err != nil {
			return nil, fmt.Errorf("report: chart %q: %w", c.title, err)
		}
		out = append(out, chart{Title: c.title, SVG: svg, Legend: legend})
	}
	return out, nil
}

// timelineLines leaves out a named curve that is always 0. On a logarithmic scale, each 0 is a gap.
func timelineLines(all []Moment, curves []curve, logarithmic bool) (lines []line, highest float64) {
	for _, c := range curves {
		l, most := line{name: c.name}, 0.0
		for _, m := range all {
			if v := c.value(m); v > 0 || !logarithmic {
				l.points, most = append(l.points, plotter.XY{X: m.At, Y: v}), max(most, v)
			} else {
				l.gaps = append(l.gaps, len(l.points))
			}
		}
		if most > 0 || c.name == "" {
			lines, highest = append(lines, l), max(highest, most)
		}
	}
	return lines, highest
}

// timelinePlot returns axes with room for the names of the phases.
func timelinePlot(all []Moment, lines []line, highest float64, logarithmic bool) *plot.Plot {
	p := plot.New()
	p.X.Label.Text, p.X.Min, p.X.Max = "seconds", 0, all[len(all)-1].At
	p.X.Tick.Marker = plot.TickerFunc(func(low, high float64) []plot.Tick {
		ticks := plot.DefaultTicks{}.Ticks(low, high)
		for i := range ticks {
			ticks[i].Label = strings.TrimSuffix(ticks[i].Label, ".00")
		}
		return ticks
	})
	p.Y.Min, p.Y.Max = 0, max(1, highest)*1.2
	if logarithmic {
		lowest := slices.MinFunc(lines[0].points, func(a, b plotter.XY) int { return cmp.Compare(a.Y, b.Y) }).Y
		p.Y.Scale, p.Y.Tick.Marker = plot.LogScale{}, decades{}
		p.Y.Min, p.Y.Max = math.Pow10(int(math.Floor(math.Log10(lowest)))), highest*4
	}

	widest := vg.Length(0)
	for _, tick := range p.Y.Tick.Marker.Ticks(p.Y.Min, p.Y.Max) {
		widest = max(widest, p.Y.Tick.Label.Width(tick.Label))
	}
	p.Y.Label.Text, p.Y.Label.Padding = " ", axisWidth-widest
	markPhases(p, all)
	return p
}

// markPhases draws a line where each phase begins, with its name.
func markPhases(p *plot.Plot, all []Moment) {
	var names plotter.XYLabels
	for i, m := range all {
		name, _, _ := strings.Cut(m.Phase, ", ")
		if n := len(names.Labels); n == 0 || names.Labels[n-1] != name && name != "connect" {
			names.Labels, names.XYs = append(names.Labels, name), append(names.XYs, plotter.XY{X: all[max(0, i-1)].At, Y: p.Y.Max})
		}
	}
	mark(p, names, color.Gray{Y: 0x60}, 0)
}

// markStops draws a line where the bench has stopped a node. Its name stands below those of the phases.
func markStops(p *plot.Plot, stops []Stop) {
	var names plotter.XYLabels
	for _, s := range stops {
		names.Labels, names.XYs = append(names.Labels, s.Node+" stops"), append(names.XYs, plotter.XY{X: s.At, Y: p.Y.Max})
	}
	mark(p, names, color.RGBA{R: 0xb3, G: 0x26, B: 0x1e, A: 0xff}, vg.Points(11))
}

func mark(p *plot.Plot, names plotter.XYLabels, colour color.Color, belowTop vg.Length) {
	labels, err := plotter.NewLabels(names)
	if err != nil || len(names.Labels) == 0 || len(names.Labels) > namedPhasesMost {
		return
	}
	for i, at := range names.XYs {
		style := &labels.TextStyle[i]
		style.Color, style.YAlign, style.Font.Size = colour, text.YTop, vg.Points(9)
		p.Add(&plotter.Line{XYs: plotter.XYs{{X: at.X, Y: p.Y.Min}, at}, LineStyle: draw.LineStyle{Color: colour, Width: 0.5, Dashes: []vg.Length{2, 2}}})
	}
	labels.Offset = vg.Point{X: 2, Y: -belowTop}
	p.Add(labels)
}
