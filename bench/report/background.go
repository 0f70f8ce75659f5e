package report

import (
	"fmt"
	"image/color"
	"slices"

	"gonum.org/v1/plot"
	"gonum.org/v1/plot/vg"
	"gonum.org/v1/plot/vg/draw"
)

// Background is a stretch of the timeline in which a node did one kind of work in the background.
// The bench reads the nodes once a second, and sees a collection only at its end.
type Background struct {
	Work string  `json:"work"`
	From float64 `json:"from"` // as At in Moment
	To   float64 `json:"to"`
}

// The kinds of work in the background.
const (
	Collection = "collection"
	Checkpoint = "checkpoint"
	Compaction = "compaction"
	Erasure    = "erasure"
)

// BackgroundWork lists the kinds.
var BackgroundWork = []string{Collection, Checkpoint, Compaction, Erasure}

var backgroundColours = map[string]color.RGBA{
	Collection: {R: 0x7b, G: 0x3f, B: 0xa0, A: 0xff},
	Checkpoint: {R: 0xa8, G: 0xa8, B: 0xa8, A: 0xff},
	Compaction: {R: 0x22, G: 0x22, B: 0x22, A: 0xff},
	Erasure:    {R: 0xe0, G: 0xc0, B: 0x20, A: 0xff},
}

// backgroundBars draws a row of bars for each kind of work, along the bottom of a chart.
type backgroundBars []Background

// Plot implements plot.Plotter.
func (all backgroundBars) Plot(c draw.Canvas, p *plot.Plot) {
	const rowHeight = vg.Length(4)
	x, _ := p.Transforms(&c)
	for _, b := range all {
		y := c.Min.Y + rowHeight*(vg.Length(slices.Index(BackgroundWork, b.Work))+0.5)
		c.StrokeLine2(draw.LineStyle{Color: backgroundColours[b.Work], Width: rowHeight}, x(b.From), y, x(min(b.To, p.X.Max)), y)
	}
}

// legend names the kinds that occur.
func (all backgroundBars) legend() (entries []legendEntry) {
	for _, work := range BackgroundWork {
		if slices.ContainsFunc(all, func(b Background) bool { return b.Work == work }) {
			entries = append(entries, legendEntry{work, cssColour(backgroundColours[work])})
		}
	}
	return entries
}

func cssColour(c color.Color) string {
	r, g, b, _ := c.RGBA()
	return fmt.Sprintf("#%02x%02x%02x", r>>8, g>>8, b>>8)
}
