package main

import (
	"runtime"
	"strings"
	"testing"
)

// A small million reaches every session, and starts gateways only if one process is not enough.
func TestBenchMillion(t *testing.T) {
	t.Parallel()
	for perGateway, processes := range map[string]float64{"0": 1, "40": 3} {
		r, progress := benchRun(t, "million", "--sessions", "70", "--per-gateway", perGateway, "--memory-share", "0.8")
		if r.Sessions != 70 || r.SessionsReached != 70 || r.Tally.Receipted != 70 || r.Processes != processes {
			t.Errorf("%d sessions in %v processes, %+v\n%s", r.Sessions, r.Processes, r.Tally, progress)
		}
	}
}

// A pause that is long enough for the gateways to suspect the data node closes no session.
func TestBenchMillionPauses(t *testing.T) {
	t.Parallel()
	if runtime.GOOS != "linux" {
		t.Skip("needs Linux")
	}
	r, progress := benchRun(t, "million", "--sessions", "70", "--per-gateway", "40", "--memory-share", "0.8", "--pause", "2s")
	if r.SessionsReached != 70 || r.LostConnections != 0 || r.RecoverSeconds == 0 {
		t.Errorf("%v reached, %d lost, recovered in %v s\n%s", r.SessionsReached, r.LostConnections, r.RecoverSeconds, progress)
	}
}

// With one message in flight until its receipt, no receipt can cover two.
func TestBenchClosesOnReceipt(t *testing.T) {
	t.Parallel()
	r, _ := benchRun(t, "pairs", "--users", "4", "--closes", "receipt", "--windows", "1", "--open", "0", "--warm", "0s", "--during", "2s")
	if n := r.Tally; r.Closes != "receipt" || n.Sent <= 4 || n.Receipts < n.Sent {
		t.Errorf("closes on %q: %+v", r.Closes, n)
	}
}

// The accounts that browsers keeps bring no setting of an earlier run. A rest without a heartbeat has no figure for one.
func TestBenchBrowsersForgetsEarlierRuns(t *testing.T) {
	t.Parallel()
	args := []string{"browsers", "--accounts", t.TempDir(), "--sessions", "100", "--rest", "10ms", "--during", "100ms", "--serve-flag", "--hibernate-after=1s"}
	first, progress := benchRun(t, append(args, "--serve-flag", "--history=1d")...)
	second, _ := benchRun(t, append(args, "--serve-flag", "--loops=2")...)
	if !first.Node.History || second.Node.History || !strings.Contains(progress, "tokens are kept in "+args[2]) {
		t.Errorf("history is %v in the first run, and %v in the second\n%s", first.Node.History, second.Node.History, progress)
	}
	if b := second.Browsers; b.Heartbeats == 0 && b.GarbagePerHeartbeat != 0 {
		t.Errorf("%+v", b)
	}
	if b := second.Browsers; b.LoopBusyPercent != 100*b.LoopBusy/2 || !strings.Contains(second.Summary(), "loops were busy") && second.Valid {
		t.Errorf("two loops were busy for %v of one loop, which is given as %v%%: %s", b.LoopBusy, b.LoopBusyPercent, second.Summary())
	}
}

// One command kills one of three nodes with TLS under traffic. Its clients return to both survivors, and no message is lost.
func TestBenchKillOne(t *testing.T) {
	r, said := benchRun(t, "browsers", "--nodes", "3", "--tls", "--kill-one", "--accounts", t.TempDir(), "--sessions", "150", "--rate", "50",
		"--rest", "500ms", "--during", "100ms", "--counts-only", "--serve-flag", "--hibernate-after=1s")
	c := r.Crash
	isAboutAThird := c.Clients >= 30 && c.Clients <= 70 // a client whose first attempt fails takes another node
	if !isAboutAThird || c.MedianAwaySeconds <= 0 || c.LongestAwaySeconds < c.MedianAwaySeconds || c.MostShares < 1 || c.MostShares > 1.6 || c.OthersWorstP99Ms == 0 {
		t.Errorf("%+v\n%s", c, said)
	}
	if r.Incomplete != "" || r.LostConnections != 0 || len(r.Stops) != 1 || r.Browsers.Left != 120 {
		t.Errorf("%d connections were lost, stops %v, and %.0f sessions left\n%s", r.LostConnections, r.Stops, r.Browsers.Left, said)
	}
}
