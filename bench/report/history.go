package report

// Growth compares a cost with much history to the same cost with little or none.
type Growth struct {
	Ratio      float64 `json:"ratio"`
	LessMicros float64 `json:"lessMicros"`
	MoreMicros float64 `json:"moreMicros"`
}

// GrowthOf compares the medians of two sets of samples.
func GrowthOf(less, more []float64) Growth {
	g := Growth{LessMicros: middle(less), MoreMicros: middle(more)}
	if g.LessMicros > 0 {
		g.Ratio = g.MoreMicros / g.LessMicros
	}
	return g
}

func (r *Result) addHistory(add func(name string, at *float64, unit string, better Better)) {
	growth := func(name string, g *Growth) {
		add(name+".ratio", &g.Ratio, "times", Lower)
		add(name+".lessMicros", &g.LessMicros, "µs", Lower)
		add(name+".moreMicros", &g.MoreMicros, "µs", Lower)
	}
	growth("historyCpu", &r.HistoryCPU)
	growth("historyPage", &r.HistoryPage)
	growth("historyWake", &r.HistoryWake)
	growth("historyWakeLong", &r.HistoryWakeLong)
	add("historyBytes", &r.HistoryBytes, "B", Lower)
}
