package plan

import (
	"bytes"
	"encoding/json"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"
)

func run(t *testing.T, args ...string) (r Result) {
	t.Helper()
	var out bytes.Buffer
	if err := Run(append(args, "--json"), &out); err != nil {
		t.Fatal(err)
	}
	if err := json.Unmarshal(out.Bytes(), &r); err != nil {
		t.Fatal(err)
	}
	return r
}

func TestTheTextbookCase(t *testing.T) {
	var out bytes.Buffer
	if err := Run(nil, &out); err != nil {
		t.Fatal(err)
	}
	text := strings.Join(strings.Fields(out.String()), " ")
	for _, want := range []string{"per day 10 TB", "storage 300 TB", "bandwidth 926 Mb/s", "servers 200 ", "servers, limited by ", "`rookery bench` peak", "two cores is assumed"} {
		if !strings.Contains(text, want) {
			t.Errorf("%q is missing from:\n%s", want, &out)
		}
	}
	if r := run(t, "--peak", "10B", "--latency", "20ms"); r.PeakServers != 20 {
		t.Errorf("the peak needs %d servers", r.PeakServers)
	}
}

func TestNumbersAsPeopleWriteThem(t *testing.T) {
	for _, users := range []string{"30000001", "30,000,001", "30_000_001", "3.1e7", "31M", " 31 million ", "0.031bn"} {
		if r := run(t, "--users", users); r.Servers != 4 {
			t.Errorf("%q users need %d servers", users, r.Servers)
		}
	}
	for _, retention := range []string{"7", "7d", "168h", "1w", "7 days"} {
		if r := run(t, "--retention", retention); r.StorageBytes != 7e13 {
			t.Errorf("%q keeps %g bytes", retention, r.StorageBytes)
		}
	}
	for _, args := range [][]string{
		{"--users", "0"}, {"--users", "-5"}, {"--users", "1,5"}, {"--users", "NaN"}, {"--users", "1e400"}, {"--users", "5GiB"},
		{"--retention", "-1h"}, {"--retention", "1000y"}, {"--latency", "20"}, {"--waiting", "5"}, {"--online", "20"}, {"--bench", "missing.json"},
		{"--server-cores", "0"}, {"--server-cores", "many"}, {"--server-memory", "50MB"},
	} {
		if err := Run(args, &bytes.Buffer{}); err == nil || !strings.Contains(err.Error(), args[0][1:]) {
			t.Errorf("%q: %v", args, err)
		}
	}
}

func TestTheLimitingResourceIsNamed(t *testing.T) {
	for want, args := range map[string][]string{
		"replication": {"--users", "1000", "--messages-per-day", "50k"},
		"connections": {"--connections-per-server", "100k"},
		"memory":      {"--server-memory", "4GiB"},
		"disk space":  {"--server-disk", "10GB"},
		"disk writes": {"--server-disk-writes", "100kB/s"},
		"network":     {"--server-network", "1Mbit"},
		"CPU":         {"--peak", "1B", "--server-cores", "1"},
	} {
		if m := run(t, args...).Measured; m.LimitedBy != want || m.Servers < replicas {
			t.Errorf("%q: %+v", args, m)
		}
	}
}

// Servers with four times the cores carry four times the load.
func TestEveryCoreCounts(t *testing.T) {
	for _, cores := range []float64{2, 8, 32} {
		m := run(t, "--server-cores", fmt.Sprint(cores)).Measured
		cpu := m.Resources[0]
		if want := cpu.Need / cores / headroom; math.Abs(float64(cpu.Servers)-want) > 1 || m.ServerCores != cores {
			t.Errorf("%g cores: %+v, want %.0f servers", m.ServerCores, cpu, want)
		}
	}
}

// resultFile returns the path of a file with the result of a benchmark.
func resultFile(t *testing.T, name, result string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), name+".json")
	if err := os.WriteFile(path, []byte(result), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

// The plan does not depend on the order of the results. It names those whose costs it uses, and warns of the others.
func TestSourcesInAnyOrder(t *testing.T) {
	var args [][]string
	for name, result := range map[string]string{
		"waking":   `"scenario":"phones","population":"waking","mixed":{"deliveryMicros":400}`,
		"resident": `"scenario":"phones","population":"resident","mixed":{"deliveryMicros":300}`,
		"pairs":    `"scenario":"pairs","serverCpuPerMillion":900`,
		"idle":     `"scenario":"idle","bytesPerSession":9000`,
		"browsers": `"scenario":"browsers","tls":true,"sessions":1e6,"browsers":{"mostBytesPerSession":5000}`,
	} {
		args = append(args, []string{"--bench", resultFile(t, name, `{"valid":true,`+result+`}`)})
	}
	r := run(t, slices.Concat(args...)...)
	slices.Reverse(args)
	if reversed := run(t, slices.Concat(args...)...); !reflect.DeepEqual(r, reversed) {
		t.Errorf("in one order:\n%+v\nin the other:\n%+v", r, reversed)
	}

	const want = "waking.json: phones, nodes: 1, waking users, scaled to three replicas, plus the estimated cost of additional reconnects"
	if sources := r.Measured.Sources; len(sources) != 4 || sources[1] != want || len(r.Warnings) != 2 {
		t.Errorf("the sources are %q, want %q among four; the warnings are %q", sources, want, r.Warnings)
	}
}

// A one-node benchmark has no replication in its costs, and one without visits has no connects.
func TestCostsOfABenchmark(t *testing.T) {
	const visits, atPeak = visitMicros / 3.0, `"deliveriesPerSecond":300,"visitsPerSecond":100`
	phones, pairs := measured["phones"], measured["pairs"]
	for result, wantMicros := range map[string]float64{
		`{"scenario":"peak","mixed":{"deliveryMicros":300},` + atPeak + `}`:                        900,
		fmt.Sprintf(`{"scenario":"phones","mixed":{"deliveryMicros":%g}}`, 2*phones.one.cpuMicros): 2*phones.three.cpuMicros + visits,
		fmt.Sprintf(`{"scenario":"pairs","serverCpuPerMillion":%g}`, 2*pairs.one.cpuMicros):        2*pairs.three.cpuMicros + visits,

		// A running cluster, and two that release 0.5 has started.
		`{"scenario":"peak","nodes":5,"mixed":{"deliveryMicros":300},` + atPeak + `}`:     300,
		`{"scenario":"phones","mixed":{"deliveryMicros":300},"node":{"set":["3 nodes"]}}`: 300 + visits,
		`{"scenario":"pairs","serverCpuPerMillion":20,"node":{"set":["3 nodes"]}}`:        20 + visits,

		// One data node behind two gateways, and two data nodes in a file that an editor has saved.
		`{"scenario":"peak","nodes":3,"node":{"replicas":1},"mixed":{"deliveryMicros":300},` + atPeak + `}`: 900,
		"\ufeff" + `{"scenario":"quick","nodes":2,"mixed":{"deliveryMicros":300},` + atPeak + `}`:           450,

		// Half of the visits are missing.
		`{"scenario":"phones","nodes":3,"mixed":{"deliveryMicros":300},"deliveriesPerSecond":600,"visitsPerSecond":100,"costs":{"visitMicros":60}}`: 310,
	} {
		m := run(t, "--bench", resultFile(t, "result", result), "--users", "1", "--peak", "999999").Measured
		if m.Resources[0].Need != math.Ceil(wantMicros) || len(m.Sources) != 2 {
			t.Errorf("%s: %+v, want %g cores", result, m, wantMicros)
		}
	}
}

// The cost of a heartbeat is the CPU time that `bench browsers` measured, plus the kernel's CPU time. `bench peak`
// sends so few heartbeats that it would overstate the cost.
func TestSilentConnectionsCostHeartbeats(t *testing.T) {
	peak := resultFile(t, "peak", `{"scenario":"peak","mixed":{"deliveryMicros":300},"costs":{"heartbeatMicros":74}}`)
	browsers := resultFile(t, "browsers", `{"scenario":"browsers","browsers":{"mostBytesPerSession":1000,"heartbeatMicros":9.5}}`)
	if cpu := run(t, "--bench", peak, "--bench", browsers, "--users", "30M", "--peak", "1").Measured.Resources[0]; cpu.Need != 10+kernelHeartbeatMicros {
		t.Errorf("a million heartbeats a second need %+v", cpu)
	}
}

// The memory includes garbage and each node's own, so that the reader has nothing to add.
func TestMemoryIsComplete(t *testing.T) {
	peak := fmt.Sprintf(`{"scenario":"peak","nodes":3,"mixed":{"deliveryMicros":300},"sessions":1000,"deliveriesPerSecond":100,
		"emptyAnonymousBytes":3e9,"maxAnonymousBytes":%d}`, 3_100_000_000+1000*processSessionBytes)
	args := []string{
		"--bench", resultFile(t, "peak", peak),
		"--bench", resultFile(t, "idle", `{"scenario":"idle","bytesPerSession":400,"kernelBytesPerSession":200}`),
		"--bench", resultFile(t, "waiting", `{"scenario":"waiting","nodes":3,"waitingBytesPerMessage":1500}`),
		"--users", "1M", "--messages-per-day", "1M", "--waiting", "50%", "--retention", "2d", "--peak", "400",
	}

	// The sessions take 1 GB, three replicas of a million messages 3 GB, the traffic 0.4 GB, and each node 1 GB besides its full row cache.
	const node = 1e9 + rowCacheBytes
	for memory, want := range map[string]Resource{"100GB": {"memory", 4.4e9 + 3*node, "B", 1}, "3GB": {"memory", 4.4e9 + 5*node, "B", 5}} {
		if got := run(t, append(args, "--server-memory", memory)...).Measured.Resources[2]; got != want {
			t.Errorf("with %s: got %+v, want %+v", memory, got, want)
		}
	}
}

// A run of browsers has the garbage of its sessions, but not the kernel's memory for their sockets.
func TestBrowsersGiveTheMemoryOfASession(t *testing.T) {
	plan := func(sessions int, bytes float64) Result {
		result := fmt.Sprintf(`{"scenario":"browsers","valid":true,"sessions":%d,"browsers":{"mostBytesPerSession":%g}}`, sessions, bytes)
		return run(t, "--bench", resultFile(t, "browsers", result), "--users", "1M", "--online", "100%")
	}
	memory := func(r Result) float64 { return r.Measured.Resources[2].Need }

	builtIn, larger := run(t, "--users", "1M", "--online", "100%"), plan(fewestBrowsers, processSessionBytes+1000)
	if more := memory(larger) - memory(builtIn); math.Abs(more-1e9) > 1 || len(larger.Warnings) > 0 {
		t.Errorf("1,000 more bytes for each of a million sessions add %g bytes, and warn of %q", more, larger.Warnings)
	}
	if sources := fmt.Sprint(larger.Measured.Sources); !strings.Contains(sources, "without TLS") {
		t.Errorf("the sources %s do not say that the run had no TLS", sources)
	}
	if warnings := fmt.Sprint(plan(1000, 200_000).Warnings); !strings.Contains(warnings, "few sessions") {
		t.Errorf("a small run warns of %s", warnings)
	}
}

func TestDefaultsFollowTheUsers(t *testing.T) {
	if r := run(t, "--users", "1000"); r.Measured.Servers != 3 || r.StoragePerDayBytes != 5e6 || r.PeakMessagesPerSecond != 2 {
		t.Errorf("%+v", r)
	}
	if r := run(t, "--messages-per-day", "100B", "--users", "1000"); r.PeakMessagesPerSecond != run(t).PeakMessagesPerSecond {
		t.Errorf("%+v", r)
	}
}

// History is stored for both users on three replicas, and soon outweighs all else.
func TestHistoryIsCounted(t *testing.T) {
	if m := run(t, "--users", "1M", "--history", "1y").Measured; m.HistoryBytes != 50e6*365*300*6 || m.LimitedBy != "disk space" {
		t.Errorf("%+v", m)
	}
}

// A value that was probably meant otherwise, or a doubtful run, must not give a plan without a word.
func TestWarnings(t *testing.T) {
	bench := func(fields string) []string {
		return []string{"--bench", resultFile(t, "run", `{"scenario":"peak","valid":true,"mixed":{"deliveryMicros":300},`+fields+`}`)}
	}
	for want, args := range map[string][]string{
		"6 minutes; did you mean 6 months, which is 180d": {"--history", "6m"},
		"as 500; did you mean 500,000":                    {"--users", "500.000"},
		"500 bytes; did you mean 500GB":                   {"--server-disk", "500"},
		"as 1GB; did you mean 1,000GB":                    {"--server-disk", "1.000GB"},
		"failed":                                          bench(`"tally":{"sent":9,"missing":1}`),
		"too short":                                       bench(`"phases":[{"name":"mixed","seconds":2}]`),
		"[]":                                              append(bench(`"tally":{"sent":9}`), "--users", "1.5M", "--history", "90d", "--server-disk", "500GB"),
	} {
		if got := fmt.Sprint(run(t, args...).Warnings); !strings.Contains(got, want) {
			t.Errorf("%q: got %s, want %s", args, got, want)
		}
	}
}

// The reader first sees what was understood, defaults included.
func TestTheLoadComesFirst(t *testing.T) {
	for _, verbose := range []bool{false, true} {
		var out bytes.Buffer
		if err := Run([]string{"--users", "500.000", fmt.Sprint("--verbose=", verbose)}, &out); err != nil {
			t.Fatal(err)
		}
		first, rest, _ := strings.Cut(out.String(), "Warning: ")
		if !strings.Contains(first, "500 users") || !strings.Contains(first, "30 days") || strings.Contains(rest, "for the peak") != verbose {
			t.Errorf("got\n%s", &out)
		}
	}
}

// A run with history on has its cost already.
func TestHistoryIsNotCountedTwice(t *testing.T) {
	path := resultFile(t, "run", `{"scenario":"peak","node":{"history":true},"mixed":{"deliveryMicros":300}}`)
	if with, without := run(t, "--bench", path, "--history", "1y"), run(t, "--bench", path); with.Measured.Resources[0] != without.Measured.Resources[0] {
		t.Errorf("%+v", with.Measured.Resources[0])
	}
}

func TestNothingWaits(t *testing.T) {
	if disk := run(t, "--waiting", "0%").Measured.Resources; !slices.ContainsFunc(disk, func(r Resource) bool { return r.Name == "disk space" && r.Need == 0 }) {
		t.Errorf("%+v", disk)
	}
	if err := Run([]string{"--waiting", "5x"}, &bytes.Buffer{}); err == nil {
		t.Error("an unknown unit is read as 0")
	}
}
