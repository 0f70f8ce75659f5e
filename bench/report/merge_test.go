package report

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/rookery-im/rookery/bench/load/latency"
	"github.com/rookery-im/rookery/bench/load/ledger"
)

// threeParts returns three parts with 100 deliveries each, in 10 s. Two deliveries of the last part are slow, which is 2% of that
// part and 0.7% of the run.
func threeParts(t *testing.T) (files []File) {
	for i := 1; i <= 3; i++ {
		h := latency.New()
		for n := range 100 {
			if i == 3 && n < 2 {
				h.Record(time.Second)
			} else {
				h.Record(time.Millisecond)
			}
		}
		r := New("peak")
		r.Population, r.TargetP99Ms, r.Load = "resident", 50, map[string]string{"--rate": "30"}
		r.Part = &Part{Index: i, Of: 3, StartAt: time.Unix(1000, 0), Cluster: "c"}
		r.Account(ledger.Tally{Sent: 100, Accepted: 100, Delivered: 100})
		r.Phases = []Phase{{
			Name: "mixed", Chats: "mixed", Step: true, Seconds: 10, Messages: 100, Rate: 10, DeliveriesPerSecond: 10, OfferedDeliveries: 10,
			Histograms: Histograms{Sent: h, Deliver: h},
		}}
		if i == 1 {
			r.Phases[0].ServerCores = 0.03
		}
		data, err := json.Marshal(r)
		if err == nil {
			r, err = Parse(data)
		}
		if err != nil {
			t.Fatal(err)
		}
		files = append(files, File{fmt.Sprint(i, ".json"), r})
	}
	return files
}

// The merged percentiles must come from all deliveries, not from the mean or maximum of the parts' percentiles. The
// servers' CPU time must be divided by the messages of all parts.
func TestMergeIsExact(t *testing.T) {
	files := threeParts(t)
	files[1].Account(ledger.Tally{Sent: 100, Accepted: 100, Delivered: 99, Missing: 1})
	files[2].Invalidate("late")
	r, err := Merge([]File{files[2], files[0], files[1]})
	if err != nil {
		t.Fatal(err)
	}
	if q := r.DeliverMs; q.Count != 300 || q.P99 != 1 || q.P999 < 1000 || r.HighestRate != 30 {
		t.Errorf("got %+v, and the highest rate %v", q, r.HighestRate)
	}
	if r.Mixed.Micros != 1000 || r.ServerCPUPerMillion != 1000 || r.DeliveriesPerSecond != 30 {
		t.Errorf("got %+v at %v a second", r.Mixed, r.DeliveriesPerSecond)
	}
	if r.Tally.Sent != 300 || r.Failed() == nil || r.Valid || fmt.Sprint(r.Invalid) != "[part 3/3: late]" {
		t.Errorf("got %+v, not valid because of %q", r.Tally, r.Invalid)
	}
}

// The charts and the task metrics also cover all parts. Part 1's samples are further apart, because that part reads the servers'
// metrics.
func TestMergeLeavesOutNoPart(t *testing.T) {
	files := threeParts(t)[:2]
	a, b := files[0], files[1]
	a.Part.Of, b.Part.Of = 2, 2
	a.Phases[0].Series = []Second{{At: 2, Rate: 10, Deliveries: 20, ClientCores: 1, ServerCores: 3}, {At: 4, Rate: 10}}
	b.Phases[0].Series = []Second{{At: 1, Rate: 4, Deliveries: 8, ClientCores: 1}, {At: 2, Rate: 8, Deliveries: 16, ClientCores: 1}, {At: 3, Rate: 5}}
	a.Phases = append(a.Phases, Phase{Name: "task", Seconds: 1, Messages: 10, ClientCPUPerMillion: 100, Histograms: a.Phases[0].Histograms})
	b.Phases = append(b.Phases, Phase{Name: "task", Seconds: 1, Messages: 30, ClientCPUPerMillion: 200, StealCores: 0.5, Histograms: b.Phases[0].Histograms})
	a.Timeline, b.Timeline = []Moment{{At: 1, Rate: 1}}, []Moment{{At: 1.1, Rate: 2}, {At: 2.1, Errors: 7}}
	a.Started, a.Seconds, b.Started, b.Seconds = time.Unix(900, 0), 200, time.Unix(890, 0), 220
	a.TargetP99Ms, b.EmptyStallMs = 0, 9

	r, err := Merge(files)
	if err != nil {
		t.Fatal(err)
	}
	if got := r.Phases[0].Series; !slices.Equal(got, []Second{{At: 2, Rate: 16, Deliveries: 32, ClientCores: 2, ServerCores: 3}, {At: 4, Rate: 15}}) {
		t.Errorf("the series is %+v", got)
	}
	if !slices.Equal(r.Timeline, []Moment{{At: 1, Rate: 3}, {At: 2.1, Errors: 7}}) {
		t.Errorf("the timeline is %+v", r.Timeline)
	}
	if p := r.Phases[1]; p.ClientCPUPerMillion != 175 || p.StealCores != 0.5 {
		t.Errorf("the task has %v CPU s per million, and %v stolen cores", p.ClientCPUPerMillion, p.StealCores)
	}
	if r.Started.Unix() != 890 || r.Seconds != 220 || r.EmptyStallMs != 9 || r.TargetP99Ms != 50 {
		t.Errorf("got %v s from %v, a stall of %v ms and a target of %v ms", r.Seconds, r.Started, r.EmptyStallMs, r.TargetP99Ms)
	}
}

// A merge of the wrong files would report results for a run that never happened.
func TestMergeNamesTheWrongPart(t *testing.T) {
	for want, spoil := range map[string]func(f []File){
		"part 2/3 is repeated, in 2.json and 3.json\npart 3/3 is missing":             func(f []File) { f[2].Part.Index = 2 },
		"part 2/3 in 2.json is late: it was ready 7 s":                                func(f []File) { f[1].Part.LateSeconds, f[1].Part.Cluster = 7, "" },
		"part 1/3 in 1.json is not from the same run as 2.json: --start-at is":        func(f []File) { f[0].Part.StartAt = time.Unix(2000, 0) },
		"part 3/3 in 3.json is not from the same run as 1.json: --rate is 60, not 30": func(f []File) { f[2].Load["--rate"] = "60" },
		"the cluster is other, not c":                                                 func(f []File) { f[2].Part.Cluster = "other" },
		"the scenario is idle, not peak":                                              func(f []File) { f[2].Scenario = "idle" },
		"part 3/4 in 3.json is not from the same run":                                 func(f []File) { f[2].Part.Of = 4 },
		"2.json is not a part: it was run without --part":                             func(f []File) { f[1].Part = nil },
		"3.json is not a part: it was run":                                            func(f []File) { f[2].Part.Index = -1 },
		"part 2/3 in 2.json ended early: a signal":                                    func(f []File) { f[1].Incomplete = "a signal" },
		"it has different phases":                                                     func(f []File) { f[1].Phases = nil },
	} {
		files := threeParts(t)
		spoil(files)
		if _, err := Merge(files); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("got %v, want %s", err, want)
		}
	}
}

// With a long round trip, no rate meets the target, and such a run must not pass.
func TestNoRateThatHoldsIsAMiss(t *testing.T) {
	r := New("phones")
	r.SetHighest(0, Phase{})
	if r.Require(nil); !strings.Contains(r.Summary(), "missed a p99 under 100 ms") {
		t.Errorf("got %s", r.Summary())
	}
}

func TestSizesAreReadable(t *testing.T) {
	for bytes, want := range map[float64]string{412: "412 bytes", 2350: "2.35 kB", 999_999: "1 MB", 1.5e9: "1.5 GB"} {
		if got := withUnit(bytes, "B"); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}
