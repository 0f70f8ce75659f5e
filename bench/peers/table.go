package main

import (
	_ "embed"
	"encoding/json"
	"fmt"
	"html/template"
	"io"
	"os"
	"strings"
	"text/tabwriter"

	"github.com/rookery-im/rookery/bench/report"
)

// column is one result.
type column struct {
	label  string
	result *report.Result
}

// row is a figure of all columns.
type row struct {
	Name  string
	Cells []string
}

// section is one scenario.
type section struct {
	Scenario string
	Title    string
	Method   string
	Charts   []report.BarChart
	Warnings []string
	Labels   []string
	Rows     []row
	Notes    []string
}

// table prints results side by side. If args start with --html FILE, it also writes a page.
func table(w io.Writer, args []string) error {
	page := ""
	if len(args) > 1 && args[0] == "--html" {
		page, args = args[1], args[2:]
	}
	if len(args) == 0 {
		return fmt.Errorf("table: pass at least one LABEL=FILE")
	}
	var names []string
	columns := map[string][]column{}
	for _, arg := range args {
		label, path, ok := strings.Cut(arg, "=")
		if !ok {
			return fmt.Errorf("table: %q is not LABEL=FILE", arg)
		}
		data, err := os.ReadFile(path)
		if err != nil {
			return fmt.Errorf("table: %w", err)
		}
		r := &report.Result{}
		if err := json.Unmarshal(data, r); err != nil {
			return fmt.Errorf("table: %s: %w", path, err)
		}
		under := r.Scenario
		if before, after, ok := strings.Cut(label, ":"); ok {
			under, label = before, after
		}
		if columns[under] == nil {
			names = append(names, under)
		}
		columns[under] = append(columns[under], column{label, r})
	}
	var sections []section
	for _, name := range names {
		sections = append(sections, newSection(name, columns[name]))
	}
	if err := writeText(w, sections); err != nil {
		return err
	}
	if page == "" {
		return nil
	}
	return writePage(page, sections)
}

func newSection(scenario string, columns []column) section {
	s := section{Scenario: scenario}
	s.summarize(columns)
	var order []string
	values := map[string][]string{}
	put := func(name string, k int, value string) {
		if values[name] == nil {
			values[name] = make([]string, len(columns))
			order = append(order, name)
		}
		values[name][k] = value
	}
	for k, c := range columns {
		s.Labels = append(s.Labels, c.name())
		for _, f := range report.Figures(c.result) {
			text := report.Number(f.Value)
			if spread, ok := c.result.Spread[f.Name]; ok {
				text += fmt.Sprintf(" (%s to %s)", report.Number(spread[0]), report.Number(spread[1]))
			}
			put(c.title(f)+" ("+f.Unit+")", k, text)
		}
	}
	for k, c := range columns {
		t := c.result.Tally
		for _, n := range []struct {
			name  string
			value uint64
		}{
			{"accepted", t.Accepted}, {"delivered", t.Delivered}, {"receipted", t.Receipted}, {"refused", t.Refused}, {"MISSING", t.Missing}, {"duplicates", t.Duplicates},
			{"out of order", t.OutOfOrder}, {"unanswered", t.Unanswered}, {"without a receipt", t.Unreceipted},
			{"phantoms, corrupt, bad receipts", t.Phantoms + t.Corrupt + t.BadReceipts},
		} {
			put(n.name, k, report.Number(float64(n.value)))
		}
		put("version", k, c.result.Node.Version)
		for _, n := range c.result.Notes {
			s.Notes = append(s.Notes, c.label+": "+n)
		}
		for _, n := range c.result.Invalid {
			s.Notes = append(s.Notes, c.label+": NOT VALID: "+n)
		}
		for _, n := range c.result.Problems {
			s.Notes = append(s.Notes, c.label+": problem: "+n)
		}
	}
	for _, name := range order {
		r := row{Name: name, Cells: values[name]}
		for k := range r.Cells {
			if r.Cells[k] == "" {
				r.Cells[k] = "-"
			}
		}
		s.Rows = append(s.Rows, r)
	}
	return s
}

func writeText(w io.Writer, sections []section) error {
	for _, s := range sections {
		writeCharts(w, s)
	}
	for _, s := range sections {
		fmt.Fprintf(w, "\n%s: ALL FIGURES\n\n", strings.ToUpper(s.Title))
		t := tabwriter.NewWriter(w, 0, 0, 2, ' ', tabwriter.AlignRight)
		fmt.Fprintf(t, "\t%s\t\n", strings.Join(s.Labels, "\t"))
		for _, r := range s.Rows {
			fmt.Fprintf(t, "%s\t%s\t\n", r.Name, strings.Join(r.Cells, "\t"))
		}
		if err := t.Flush(); err != nil {
			return fmt.Errorf("table: %w", err)
		}
		for _, n := range s.Notes {
			fmt.Fprintf(w, "note: %s\n", n)
		}
	}
	return nil
}

//go:embed page.html
var pageText string

func writePage(path string, sections []section) error {
	t, err := template.New("page").Parse(pageText + report.BarsTemplate)
	if err != nil {
		return fmt.Errorf("table: %w", err)
	}
	f, err := os.Create(path)
	if err != nil {
		return fmt.Errorf("table: %w", err)
	}
	if err := t.Execute(f, sections); err != nil {
		f.Close()
		return fmt.Errorf("table: %w", err)
	}
	return f.Close()
}
