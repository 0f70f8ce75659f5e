package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/rookery-im/rookery/bench/report"
)

func pairsResult(cpu, offered float64, closes string) *report.Result {
	return &report.Result{ServerCPUPerMillion: cpu, Closes: closes, Window8: &report.Phase{}, OpenLoop: &report.Phase{Offered: offered}}
}

// The page opens with bars to scale, and a server without a figure does not look like the best.
func TestPageOpensWithBars(t *testing.T) {
	s := newSection("pairs", []column{
		{"rookery", pairsResult(20, 5000, "receipt")}, {"nats", pairsResult(5, 5000, "receipt")}, {"<b>", &report.Result{Invalid: []string{"late"}}},
	})
	path := filepath.Join(t.TempDir(), "page.html")
	if err := writePage(path, []section{s}); err != nil {
		t.Fatal(err)
	}
	page, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	top, _, _ := strings.Cut(string(page), "<table")
	for _, want := range []string{"per million messages, 8 in flight", "width: 100.0%", "width: 25.0%", "no result", "* &lt;b&gt;: late", "5,000 messages/s for every"} {
		if !strings.Contains(top, want) {
			t.Errorf("no %q in\n%s", want, top)
		}
	}
}

// Results with different rates or windows are not passed off as comparable.
func TestUnlikeResultsGetWarnings(t *testing.T) {
	s := newSection("pairs", []column{{"rookery", pairsResult(20, 9000, "sent")}, {"nats", pairsResult(5, 5000, "receipt")}})
	if len(s.Warnings) != 2 || strings.Contains(s.Method, "every server") {
		t.Errorf("method %q, warnings %q", s.Method, s.Warnings)
	}
}
