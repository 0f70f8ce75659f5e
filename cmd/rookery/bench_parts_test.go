package main

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/rookery-im/rookery/bench/report"
	"github.com/rookery-im/rookery/bench/target"
	"github.com/rookery-im/rookery/transport/poll"
)

func readBenchResult(t *testing.T, path string) *report.Result {
	t.Helper()
	data, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	r, err := report.Parse(data)
	if err != nil {
		t.Fatal(err)
	}
	return r
}

// The results of two generators with custom traffic merge into one result, which `rookery plan` accepts. Both `bench
// merge` and `rookery plan` refuse an incomplete set of parts.
func TestBenchInParts(t *testing.T) {
	t.Parallel()
	if testing.Short() || !poll.Supported {
		t.Skip("starts a node")
	}
	binary, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	n, err := target.Self(t.Context(), target.SelfConfig{Binary: binary, Dir: t.TempDir(), Extra: []string{"--shards=4", "--max-connections=200"}})
	if err != nil {
		t.Fatal(err)
	}
	defer n.Close()
	dir := t.TempDir()
	servers := []string{"--addr", n.Endpoints[0].URL(), "--admin", filepath.Join(filepath.Dir(n.About.Data), "admin.sock"), "--allow-tmpfs", "--disk-probe", "0"}
	files, merged := []string{filepath.Join(dir, "1.json"), filepath.Join(dir, "2.json")}, filepath.Join(dir, "merged.json")
	runParts := func(startIn time.Duration) (code int, said string) {
		var running sync.WaitGroup
		flags := "bench phones --users 81 --history 0 --mix direct=70,group5=30 --payload 50-4000 --rate 200 --warm 0s --during 1500ms --start-at " +
			time.Now().Add(startIn).Format(time.RFC3339Nano)
		for i, file := range files {
			own := fmt.Sprintf(" --part %d/2 --source-addresses 127.0.0.%d", i+1, i+2)
			running.Go(func() { call(t, slices.Concat(strings.Fields(flags+own), servers, []string{"--json", file})...) })
		}
		running.Wait()
		code, _, said = call(t, "bench", "merge", files[0], files[1], "--json", merged, "--html", filepath.Join(dir, "page.html"))
		return code, said
	}

	code, said := runParts(-time.Minute)
	if code != 1 || !strings.Contains(said, "part 2/2 in "+files[1]+" is late") {
		t.Errorf("code %d: %s", code, said)
	}
	// On a busy machine a part can miss its start time, so the test retries with a later start.
	for startIn := 2 * time.Second; strings.Contains(said, " is late: ") && startIn < time.Minute; startIn *= 4 {
		_, said = runParts(startIn)
	}
	r, a, b := readBenchResult(t, merged), readBenchResult(t, files[0]), readBenchResult(t, files[1])
	if r.Incomplete != "" || r.Failed() != nil || r.Tally != a.Tally.Plus(b.Tally) || r.DeliverMs.Count != a.DeliverMs.Count+b.DeliverMs.Count {
		t.Fatalf("%+v\n%s", r, said)
	}
	if p := r.Phases[0]; p.OfferedDeliveries != 200 || len(p.Generators) != 2 || r.Tally.Delivered <= r.Tally.Accepted || r.Bottleneck.Sentence == "" {
		t.Errorf("%+v, %+v", p, r.Tally)
	}
	if code, _, said := call(t, "plan", "--bench", merged); r.Valid && code != 0 {
		t.Errorf("plan: %s", said)
	}
	if code, _, said := call(t, "plan", "--bench", files[0]); code == 0 || !strings.Contains(said, "only a part") {
		t.Errorf("plan of a part: code %d: %s", code, said)
	}
	if code, _, said := call(t, "bench", "merge", files[1], "--json", merged); code != 1 || !strings.Contains(said, "part 1/2 is missing") || readBenchResult(t, merged).Valid {
		t.Errorf("code %d: %s", code, said)
	}
	if code, _, said := call(t, append([]string{"bench", "storm", "--sessions", "300"}, servers...)...); code != 1 || !strings.Contains(said, "the nodes accept 200") {
		t.Errorf("a run beyond the node's limit: code %d: %s", code, said)
	}
}
