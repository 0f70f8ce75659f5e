package report

import (
	"slices"

	"github.com/rookery-im/rookery/bench/load/pace"
)

// Title names the scenario and, if it has several, the population that was measured.
func (r *Result) Title() string {
	if r.Population == "" {
		return r.Scenario
	}
	return r.Scenario + ", " + r.Population + " users"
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

// AddFloor relates the direct chats to a result of floor. Doubts about the floor become notes,
// because the node's own figures do not depend on it.
func (r *Result) AddFloor(floor *Result) {
	r.Floor, r.Costs.FloorVisitMicros = floor.Floor, floor.Costs.FloorVisitMicros
	for _, p := range floor.Phases {
		p.Step = false
		r.Phases = append(r.Phases, p)
	}
	r.Notes = slices.Concat(r.Notes, floor.Notes, floor.Invalid, floor.Problems)
	if floor.Costs.FloorVisitMicros > 0 { // only visits are compared
		return
	}
	if r.Floor.Micros == 0 {
		r.Note("the floor took too little CPU to measure: raise --during or --rate")
		return
	}
	r.FloorRatio = r.Direct.Micros / r.Floor.Micros
	if direct, relayed := r.deliveryRate("direct"), r.deliveryRate("floor"); direct < keptUp*relayed {
		r.Note("floorRatio compares different rates: the node made %.0f deliveries a second, and the floor %.0f; lower --rate", direct, relayed)
	}
}

// keptUp is the share of the floor's rate below which a node has fallen behind.
const keptUp = 0.9

func (r *Result) deliveryRate(phase string) float64 {
	for i := range r.Phases {
		if r.Phases[i].Name == phase {
			return r.Phases[i].DeliveriesPerSecond
		}
	}
	return 0
}

// HoldsMs bounds the p99 of a rate that holds.
const HoldsMs = 100

// Holds reports whether the server refused nothing, and accepted and delivered within HoldsMs at p99.
func (p *Phase) Holds() bool {
	return p.Refused == 0 && len(p.Codes) == 0 && p.SentMs != nil && p.DeliverMs != nil && max(p.SentMs.P99, p.DeliverMs.P99) < HoldsMs
}

// SetHighest records the highest rate and the phase that confirmed it. A rate of 0 means that none held.
func (r *Result) SetHighest(rate float64, confirmation Phase) {
	if rate == 0 {
		r.Note("no rate that was tried holds a p99 under %d ms for %.0f s", HoldsMs, pace.ConfirmFor.Seconds())
		return
	}
	r.HighestRate, r.ConfirmedSeconds, r.AtHighest = rate, confirmation.Seconds, confirmation.Chat()
}
