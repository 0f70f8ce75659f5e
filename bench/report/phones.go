package report

import (
	"cmp"
	"fmt"
	"slices"
)

// Title returns the scenario's name. It appends the kind of users, such as "resident users", if the result has one. For
// a part of a distributed run, it also appends the part's number.
func (r *Result) Title() string {
	title := r.Scenario
	if r.Population != "" {
		title += ", " + r.Population + " users"
	}
	if r.Part != nil {
		title += ", " + r.Part.String()
	}
	return title
}

// Chat is what one kind of chat costs in the phones scenario. CPU and counts are per delivery to a
// connected device, and include what is done for the other phones meanwhile.
type Chat struct {
	Micros       float64 `json:"deliveryMicros"`
	SentP99Ms    float64 `json:"sentP99Ms"` // see Phase.Accepted
	DeliverP99Ms float64 `json:"deliverP99Ms"`
	WokeShare    float64 `json:"wokeShare,omitempty"`   // see Phase.Woke
	Activations  float64 `json:"activations,omitempty"` // actors loaded, including senders, groups and branches
	Entries      float64 `json:"entries,omitempty"`     // of Raft, counted once for all replicas
	Mutations    float64 `json:"mutations,omitempty"`
}

// Chat summarizes a phase.
func (p *Phase) Chat() Chat {
	n := p.DeliveriesPerSecond * p.Seconds
	if n == 0 || p.Accepted() == nil || p.DeliverMs == nil {
		return Chat{}
	}
	return Chat{
		Micros: p.DeliveryMicros(), SentP99Ms: p.Accepted().P99, DeliverP99Ms: p.DeliverMs.P99,
		WokeShare: float64(p.Woke) / n, Activations: p.Activations / n, Entries: p.Entries / n, Mutations: p.Mutations / n,
	}
}

// SetTraffic takes each chat type's metrics from the last step of that type, and the overall metrics from the last step of the
// run. A part gets no per-delivery metrics, because the servers also handle the load of the other parts.
func (r *Result) SetTraffic() {
	chats := map[string]*Chat{"direct": &r.Direct, "groups8": &r.Groups8, "groups40": &r.Groups40, "mixed": &r.Mixed}
	for _, p := range r.Phases {
		if !p.Step || p.Chats == "" {
			continue
		}
		if chat := chats[p.Chats]; chat != nil && r.Part == nil && p.Name != RestartPhase {
			*chat = p.Chat()
			if n := p.DeliveriesPerSecond * p.Seconds; chat == &r.Mixed && n > 0 {
				r.BytesWrittenPerDelivery = float64(p.BytesWritten) / n
			}
		}
		r.ServerCPUPerMillion, r.BytesWrittenPerMessage = p.ServerCPUPerMillion, p.BytesWrittenPerMessage
		r.DeliveriesPerSecond, r.VisitsPerSecond, r.PushesPerSecond = p.DeliveriesPerSecond, float64(p.Visits)/p.Seconds, float64(p.Pushes)/p.Seconds
		r.ServerCores, r.ResidentBytes, r.MaxAnonymousBytes = p.ServerCores, float64(p.ResidentBytes), float64(p.MaxAnonymousBytes)
		r.RowCacheBytes = p.RowCacheBytes
		r.SentMs, r.DeliverMs, r.ReceiptMs, r.VisitMs = p.SentMs, p.DeliverMs, p.ReceiptMs, p.VisitMs
	}
}

// DefaultTargetMs is the default of --target-p99, and was the only target up to release 0.9.
const DefaultTargetMs = 100

func (r *Result) targetMs() float64 { return cmp.Or(r.TargetP99Ms, DefaultTargetMs) }

// Holds reports whether the server refused nothing, and the p99 send and delivery latencies met the target.
func (p *Phase) Holds(targetMs float64) bool {
	refusedNothing := p.Refused == 0 && len(p.Codes) == 0
	return refusedNothing && p.SentMs != nil && p.DeliverMs != nil && max(p.SentMs.P99, p.DeliverMs.P99) < targetMs
}

// SetHighest records the highest rate and the phase that confirmed it. A rate of 0 means that none held.
func (r *Result) SetHighest(rate float64, confirmation Phase) {
	r.TargetP99Ms = r.targetMs()
	r.HighestRate, r.ConfirmedSeconds, r.AtHighest = 0, 0, Chat{}
	if rate > 0 {
		r.HighestRate, r.ConfirmedSeconds = rate, confirmation.Seconds
	}
	if rate > 0 && r.Part == nil {
		r.AtHighest = confirmation.Chat()
	}
}

// SetHighestStep calls SetHighest for a run that did not search for the highest rate. It uses the last step before the
// first step that misses the target latency.
func (r *Result) SetHighestStep() {
	var highest Phase
	for _, p := range r.byLoad() {
		if !p.Holds(r.targetMs()) {
			break
		}
		highest = p
	}
	r.SetHighest(highest.OfferedDeliveries, highest)
}

// requireTarget records a failed requirement if any run found no rate that meets the target.
func (r *Result) requireTarget() {
	foundNone := func(run Result) bool { return run.TargetP99Ms > 0 && run.HighestRate == 0 }
	if r.Incomplete == "" && (foundNone(*r) || slices.ContainsFunc(r.Runs, foundNone)) {
		target := fmt.Sprintf("a p99 under %s ms", Number(r.targetMs()))
		r.Missed = append(r.Missed, target)
		r.MissedBecause = append(r.MissedBecause, "none of the tested rates achieved "+target+"; set the target with --target-p99")
	}
}
