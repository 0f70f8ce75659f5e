package main

import (
	"runtime"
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
