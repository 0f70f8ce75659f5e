package main

import (
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"
	"text/template"

	"github.com/rookery-im/rookery/bench/scenario"
	"github.com/rookery-im/rookery/internal/testing/doctest"
)

// The pages must match the binary, because people read them before they have one.
func TestDocsAreCurrent(t *testing.T) {
	doctest.Check(t, "../../docs/reference/commands.md", commandsPage(t))

	// The nodes run in another directory until the subtest ends.
	var metrics string
	if t.Run("start nodes", func(t *testing.T) { metrics = metricsPage(t) }) {
		doctest.Check(t, "../../docs/reference/metrics.md", metrics)
	}
}

func commandsPage(t *testing.T) string {
	t.Helper()
	page := doctest.Title("Commands", "the help of each command")
	page += "\nThis page shows the `--help` output of each command. A command exits with status 2 if its arguments are invalid, and with status 1 for any other failure.\n" + block(usage())
	for _, c := range commands() {
		if c.args == "" {
			continue // the list of commands says all there is
		}
		help, _, takesSettings := strings.Cut(helpOf(t, c.name), "\nCommon settings:\n")
		page += "\n## rookery " + c.name + "\n" + block(help)
		switch {
		case takesSettings:
			page += "\nEvery [setting](configuration.md) is also a flag of this command.\n"
		case c.name == "ctl":
			_, _, refusal := call(t, "ctl", "backup")
			_, flags, _ := strings.Cut(refusal, "\n\n")
			page += "\n`rookery ctl backup` also takes these flags:\n" + block(flags)
		case c.name == "bench":
			page += scenarioFlags(t) + "\n### rookery bench merge\n" + block(helpOf(t, "bench", "merge"))
		}
	}
	return page
}

func helpOf(t *testing.T, command ...string) string {
	t.Helper()
	help := []string{"--help"}
	if command[0] == "bench" {
		help = append(help, "all")
	}
	code, stdout, stderr := call(t, append(command, help...)...)
	if code != 0 {
		t.Fatalf("rookery %s --help: %s", strings.Join(command, " "), stderr)
	}
	return stdout + stderr
}

func block(text string) string { return "\n```text\n" + strings.Trim(text, "\n") + "\n```\n" }

// scenarioFlags lists the flags that all scenarios of rookery bench share, then the others of each.
func scenarioFlags(t *testing.T) string {
	t.Helper()
	const start = "\n  -"
	scenarios := scenario.All()
	flagsOf, users := map[string][]string{}, map[string]int{}
	for _, s := range scenarios {
		flagsOf[s.Name()] = strings.Split(strings.TrimSpace(helpOf(t, "bench", s.Name())), start)[1:]
		for _, flag := range flagsOf[s.Name()] {
			users[flag]++
		}
	}
	list := func(name string, shared bool) (text string) {
		for _, flag := range flagsOf[name] {
			if (users[flag] == len(scenarios)) == shared {
				text += start + flag
			}
		}
		return text
	}

	text := "\nEvery scenario takes these flags:\n" + block(list(scenarios[0].Name(), true))
	for _, s := range scenarios {
		text += "\n### rookery bench " + s.Name() + "\n" + block(s.Doc()+"\n"+list(s.Name(), false))
	}
	return text
}

// metricsPage fills a template, in which {{metrics "a" "b"}} is the table of rookery_a* and rookery_b*.
func metricsPage(t *testing.T) string {
	t.Helper()
	const source = "testdata/metrics.tmpl"
	layout, err := os.ReadFile(source)
	if err != nil {
		t.Fatal(err)
	}
	exported, unlisted := exportedMetrics(t)

	table := func(prefixes ...string) string {
		var rows [][]string
		for _, prefix := range prefixes {
			for _, metric := range slices.Sorted(maps.Keys(unlisted)) {
				if strings.HasPrefix(metric, "rookery_"+prefix) {
					rows = append(rows, []string{"`" + metric + "`", typeOfMetric(t, metric, exported), unlisted[metric]})
					delete(unlisted, metric)
				}
			}
		}
		return strings.TrimSpace(doctest.Table([]string{"metric", "type", "meaning"}, rows))
	}
	var page strings.Builder
	fmt.Fprintln(&page, doctest.Title("Metrics", "the metrics' help texts and cmd/rookery/"+source))
	if err := template.Must(template.New(source).Funcs(template.FuncMap{"metrics": table}).Parse(string(layout))).Execute(&page, nil); err != nil {
		t.Fatal(err)
	}
	for metric := range unlisted {
		t.Errorf("%s belongs to no table of %s", metric, source)
	}
	return doctest.Linked(page.String())
}

// typeOfMetric finds a metric's type in a scrape. Only a counter, or what needs a peer, may be absent from that.
func typeOfMetric(t *testing.T, metric string, exported []string) string {
	t.Helper()
	name, _, _ := strings.Cut(metric, "{")
	for _, line := range exported {
		series, _, _ := strings.Cut(line, "{")
		if kind, ok := strings.CutSuffix(series, " "+name); ok && kind != "registered" {
			return kind
		}
	}
	if slices.Contains([]string{"rookery_peer_round_trip_seconds", "rookery_cluster_member_sick", "rookery_cluster_link_faulty"}, name) {
		return "gauge"
	}
	if !strings.HasSuffix(name, "_total") {
		t.Errorf("no scrape shows the type of %s", name)
	}
	return "counter"
}
