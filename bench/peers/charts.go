package main

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/rookery-im/rookery/bench/report"
)

// headlines are each section's title, and the figures that get a chart.
var headlines = map[string]struct{ title, figures string }{
	"phones":       {"Phones, direct chats", "highestRate direct.deliveryMicros direct.sentP99Ms direct.deliverP99Ms"},
	"pairs":        {"Direct messages", "window1.rate rate window1.serverCpuPerMillion serverCpuPerMillion deliverMs.p50 deliverMs.p99 sentMs.p50 sentMs.p99"},
	"offline":      {"Offline users", "storeRate drainRate"},
	"offline-kill": {"After kill -9", "missing recoverSeconds"},
	"idle":         {"Idle sessions", "bytesPerSession"},
	"storm":        {"Reconnect storm", "recoverSeconds"},
	"groups":       {"Group chat", "activeMember.cpuMicros lastMemberMs.p50"},
	"channel":      {"Channel", "subscriber.cpuMicros lastSubscriberMs.p50"},
}

var serverNames = map[string]string{"rookery": "Rookery", "nats": "NATS core", "jetstream": "JetStream", "jetstream-sync": "JetStream, synced"}

// durability is where a message is when each server accepts it.
var durability = map[string]string{
	"rookery":        "synced to disk",
	"jetstream":      "in a file that is synced to disk every 2 minutes",
	"jetstream-sync": "synced to disk",
	"mosquitto":      "in memory, and saved to disk every 30 minutes",
	"ejabberd":       "in memory, or in Mnesia without a sync if the recipient is offline",
}

// threeNodes is among the settings of a cluster's result, as rookery bench writes it.
const threeNodes = "3 nodes"

func (c column) name() string { return cmp.Or(serverNames[c.label], c.label) }

// title labels a figure. The main figures of pairs are those of window 8.
func (c column) title(f report.Figure) string {
	if c.result.Window8 != nil && (f.Name == "rate" || f.Name == "serverCpuPerMillion") {
		return f.Label() + ", 8 in flight"
	}
	return f.Label()
}

// doubt returns why a result cannot be taken as it is, or "".
func (c column) doubt() string {
	if err := c.result.Failed(); err != nil {
		return err.Error()
	}
	return strings.Join(c.result.Invalid, "; ")
}

// summarize adds the charts, and what a reader must know about them.
func (s *section) summarize(columns []column) {
	s.Title = cmp.Or(headlines[s.Scenario].title, s.Scenario)
	for _, name := range strings.Fields(headlines[s.Scenario].figures) {
		if chart := barChart(name, columns); chart.Title != "" {
			s.Charts = append(s.Charts, chart)
		}
	}
	var closes, rates []string
	for _, c := range columns {
		if c.result.Window1 != nil || c.result.Window8 != nil {
			closes = append(closes, cmp.Or(c.result.Closes, "not recorded"))
		}
		if open := c.result.OpenLoop; open != nil {
			rates = append(rates, report.Number(open.Offered)+" messages/s")
		}
		if where := durability[c.label]; where != "" && s.Scenario == "phones" {
			s.Method += fmt.Sprintf("%s: an accepted message is %s. ", c.name(), where)
		}
		if slices.Contains(c.result.Node.Set, threeNodes) {
			s.Method += c.name() + ": three nodes with one replica each; server metrics are the sum over the nodes. "
		}
		if doubt := c.doubt(); doubt != "" {
			s.Warnings = append(s.Warnings, "* "+c.name()+": "+doubt)
		}
	}
	s.state("The event that completes an in-flight message is", closes)
	s.state("Latency is measured at", rates)
	s.Method += fmt.Sprintf("Measured on %s.", columns[0].result.Machine)
}

// state reports a parameter, with a warning if it differs between the results.
func (s *section) state(what string, values []string) {
	switch values = slices.Compact(values); {
	case len(values) == 1:
		s.Method += fmt.Sprintf("%s %s for every server. ", what, values[0])
	case len(values) > 1:
		s.Warnings = append(s.Warnings, fmt.Sprintf("These results are not directly comparable. %s %s.", what, strings.Join(values, "; ")))
	}
}

// barChart compares one figure. It has no title if no result has that figure.
func barChart(name string, columns []column) (chart report.BarChart) {
	for i, c := range columns {
		bar := report.Bar{Label: c.name(), Text: "no result", Muted: i > 0}
		if c.doubt() != "" {
			bar.Label += " *"
		}
		missing := report.Figure{Name: "missing", Value: float64(c.result.Missing), Unit: "messages", Better: report.Lower}
		for _, f := range append(report.Figures(c.result), missing) {
			if f.Name == name {
				chart.Title, chart.Unit, chart.Better = c.title(f), f.Unit, f.Better
				bar.Value, bar.Text = f.Value, report.Number(f.Value)
			}
		}
		chart.Bars = append(chart.Bars, bar)
	}
	return chart
}

// writeCharts draws a section's charts as text, with the first server's figure over each other's.
func writeCharts(w io.Writer, s section) {
	const width = 25
	fmt.Fprintf(w, "\n%s\n%s\n", strings.ToUpper(s.Title), s.Method)
	for _, chart := range s.Charts {
		fmt.Fprintf(w, "\n%s (%s)\n", chart.Title, chart.Caption())
		for i, b := range chart.Bars {
			fmt.Fprintf(w, "  %-20s %-*s %9s", b.Label, width, strings.Repeat("#", int(chart.Percent(b)*width/100+0.5)), b.Text)
			if first := chart.Bars[0]; i > 0 && b.Value > 0 && first.Value > 0 {
				fmt.Fprintf(w, "   %s: %s times this value", s.Labels[0], report.Number(first.Value/b.Value))
			}
			fmt.Fprintln(w)
		}
	}
	for _, warning := range s.Warnings {
		fmt.Fprintf(w, "\n%s\n", warning)
	}
}
