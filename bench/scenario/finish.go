package scenario

import (
	"context"
	"maps"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/rookery-im/rookery/bench/load"
	"github.com/rookery-im/rookery/bench/load/latency"
	"github.com/rookery-im/rookery/bench/report"
)

// Limits on the load generator itself. They decide whether a run is valid, not whether the node is
// fast enough.
const (
	// A run is invalid if the generator's lateness exceeds both. Latency is measured from the
	// scheduled time, so a little lateness only makes the node look slightly slower.
	lateBound = 10.0 // ms, p99
	lateShare = 0.1  // of the latencies to sent, p99
	// offeredBound: an open loop that sends less than this share of what it was
	// to send has not offered its rate.
	offeredBound = 0.98
	busyBound    = 0.9
	othersBound  = 0.1 // cores, of each core in the machine
)

// Finish audits every message and judges the measurement.
func (w *World) Finish(ctx context.Context, r *report.Result) error {
	st, err := w.status(ctx)
	if err == nil && st.Live < st.Wanted {
		err = w.settle(ctx, "the end", 0, fetchWithin)
	}
	if err != nil {
		return err
	}
	replies, err := w.fleet.All(ctx, load.Order{Report: true})
	if err != nil {
		return err
	}

	w.finished = true
	r.Machine, r.Seconds = w.env.Machine, time.Since(r.Started).Seconds()
	r.Account(load.Merge(replies).Tally)
	describeClients(r, load.Sum(replies))
	if w.rate > 0 && w.rate < 1e5 {
		r.Note("the server's rate-sends limits each device to %.0f sends per second", w.rate)
	}
	if !w.env.Node.Here {
		r.Note("the server runs on another machine or in a container: its disk writes and anonymous memory are omitted")
	} else if !w.env.Node.Own() && slices.ContainsFunc(r.Phases, lacksProcessFigures) {
		r.Note("disk writes and anonymous memory are omitted after the restart of a node")
	}
	for i := range r.Phases {
		judge(r, &r.Phases[i])
	}
	return nil
}

func lacksProcessFigures(p report.Phase) bool { return p.ResidentBytes > 0 && p.MaxAnonymousBytes == 0 }

// describeClients adds what has happened to the devices.
func describeClients(r *report.Result, st load.Status) {
	r.Problems, r.LostConnections = append(r.Problems, st.Problems...), r.LostConnections+st.Lost
	if t := st.Tally; t.Refused > 0 {
		r.Invalidate("the server refused %d of %d sends permanently%s", t.Refused, t.Sent, Hint(strings.Join(st.Problems, " ")))
	}
	if st.Lost > 0 {
		r.Note("%d connections were lost; %s", st.Lost, strings.Join(st.Losses, "; "))
	}
	if st.Retries > 0 {
		r.Note("failed connection attempts: %d; the last error: %s%s", st.Retries, st.Failure, Hint(st.Failure))
	}
	if st.SentAway > 0 {
		r.Note("%d devices reconnected after a goAway", st.SentAway)
	}
	if st.Renewals > 0 {
		r.Note("%d tokens expired, and the results include the reconnects that followed; to avoid this, set the server's token-life longer than the run", st.Renewals)
	}
}

// judgeServer records what the server has kept from a phase.
func judgeServer(r *report.Result, p *report.Phase) {
	if p.ServerUnknown != "" && p.ServerUnknown != readByFirstPart {
		r.Note("server metrics are omitted for some phases, because %s", p.ServerUnknown)
	}
	if p.PauseIsBound {
		r.Note("%s: the longest GC pause is an upper bound, because several garbage collections ran between two reads of /metrics", p.Name)
	}
	if p.LongestWait() >= latency.Millis(latency.Max) {
		r.Note("latencies are capped at %v, and some reached that cap", latency.Max)
	}
	for _, code := range slices.Sorted(maps.Keys(p.Codes)) {
		if hint := Hint(code); hint != "" {
			r.Note("the server returned the error %q%s", code, hint)
		}
	}
	if asked := p.OfferedVisits * p.Seconds; fellShort(float64(p.Visits), asked) {
		r.Note("%s: only %.0f of %.0f reconnects per second succeeded: the server is down, overloaded or at its accept-rate", p.Name, float64(p.Visits)/p.Seconds, p.OfferedVisits)
	}
}

// fellShort reports whether fewer things were done than asked for, beyond the variance of a Poisson schedule.
func fellShort(made, asked float64) bool { return made < offeredBound*asked-3*math.Sqrt(asked) }

// judge records anything that makes a phase's figures doubtful.
func judge(r *report.Result, p *report.Phase) {
	judgeServer(r, p)
	switch late := p.LateMs != nil && p.LateMs.P99 > lateBound; {
	case late && (p.Offered == 0 || p.Beside):
		r.Note("%s: the load generator lagged by %.1f ms at p99, so the reported latencies are too high", p.Name, p.LateMs.P99)
	case late && !p.Overload && p.SentMs != nil && p.LateMs.P99 <= lateShare*p.SentMs.P99:
		r.Note("%s: the load generator lagged by %.1f ms at p99, so the reported latencies are too high; the lag accounts for up to %.0f%% of them",
			p.Name, p.LateMs.P99, 100*p.LateMs.P99/p.SentMs.P99)
	case late && !p.Overload:
		r.Invalidate("%s: the load generator lagged by %.1f ms at p99 (over %.0f ms, and over 10%% of the measured p99), so the latencies reflect the generator rather than the node",
			p.Name, p.LateMs.P99, lateBound)
	}
	if p.Offered > 0 && p.LateMs != nil {
		asked, made := p.Offered*p.Seconds, float64(p.LateMs.Count)
		if fellShort(made, asked) {
			r.Invalidate("%s: the load generator achieved only %.0f operations per second of the %.0f requested", p.Name, made/p.Seconds, p.Offered)
		}
	}
	if p.ClientBusy > busyBound {
		r.Note("%s: the load generator was busy %.0f%% of the time, and may be the bottleneck", p.Name, 100*p.ClientBusy)
	}
	if !p.Beside && p.OtherCores > othersBound*float64(r.Machine.Cores) {
		r.Note("%s: other processes used %.2f cores", p.Name, p.OtherCores)
	}
	if p.StealCores > 0.05 {
		r.Note("%s: the hypervisor stole %.2f cores", p.Name, p.StealCores)
	}
}

// worst sets the longest pause and the longest stall of all phases.
func worst(r *report.Result) {
	for _, p := range r.Phases {
		r.MaxPauseMs = max(r.MaxPauseMs, p.MaxPauseMs)
		if p.PingMs != nil {
			r.MaxStallMs = max(r.MaxStallMs, p.PingMs.Max)
		}
	}
}

// publishLatencies makes the latencies of a phase those of the whole result.
func publishLatencies(r *report.Result, p report.Phase) {
	r.SentMs, r.DeliverMs, r.ReceiptMs, r.VisitMs = p.SentMs, p.DeliverMs, p.ReceiptMs, p.VisitMs
}
