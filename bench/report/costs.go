package report

import "cmp"

// Costs are the CPU of all nodes for one of each kind of work. With the rates of a phase, they add
// up to its cores: RestCores, plus its deliveries, visits and pushes at their costs.
type Costs struct {
	// RestCores is with the users connected and silent. It includes the server's heartbeats.
	RestCores float64 `json:"restCores,omitempty"`
	// DeliveryMicros is what is left of the traffic's CPU after the others, for each delivery.
	// The errors of the other costs add up in this figure, so it is the least exact.
	DeliveryMicros  float64 `json:"deliveryMicros,omitempty"`
	VisitMicros     float64 `json:"visitMicros,omitempty"`     // a reconnect with no queued messages
	PushMicros      float64 `json:"pushMicros,omitempty"`      // excludes storing the message; the push service uses no TLS
	HeartbeatMicros float64 `json:"heartbeatMicros,omitempty"` // a ping and its pong, at up to 1,000 per second
}

// CostPhases are a phase with all kinds of work, and those with only one. Stored and Pushed may be empty.
type CostPhases struct{ Traffic, Stored, Pushed, Visits, Heartbeats, Rest Phase }

// leastCPU is the smallest difference that gives a cost, in seconds. Linux counts CPU in hundredths.
const leastCPU = 0.05

// SetCosts derives the costs. One that the phases do not show is left out, with a note.
func (r *Result) SetCosts(p CostPhases) {
	// each returns the CPU that a phase took beyond so many cores, for each of n things.
	each := func(name string, phase, base Phase, baseCores, n float64) float64 {
		more := (phase.ServerCores - baseCores) * phase.Seconds
		if why := cmp.Or(phase.ServerUnknown, base.ServerUnknown, p.Rest.ServerUnknown); why != "" {
			r.Note("costs.%s is omitted, because %s", name, why)
			return 0
		}
		if n == 0 || more < leastCPU {
			r.Note("costs.%s is omitted: its CPU usage was too small to distinguish from the server's other work; raise --during or the load", name)
			return 0
		}
		return 1e6 * more / n
	}

	c, rest := &r.Costs, p.Rest.ServerCores
	c.RestCores = rest
	c.VisitMicros = each("visitMicros", p.Visits, p.Rest, rest, float64(p.Visits.Visits))
	c.HeartbeatMicros = each("heartbeatMicros", p.Heartbeats, p.Rest, rest, float64(p.Heartbeats.Heartbeats))
	if p.Stored.Rate > 0 {
		asManyStored := rest + (p.Stored.ServerCores-rest)*p.Pushed.Rate/p.Stored.Rate
		c.PushMicros = each("pushMicros", p.Pushed, p.Stored, asManyStored, float64(p.Pushed.Pushes))
	}

	t := p.Traffic
	if c.VisitMicros == 0 || c.PushMicros == 0 && t.Pushes > 0 {
		r.Note("costs.deliveryMicros is omitted, because it is derived from other costs that are missing")
		return
	}
	others := rest + (float64(t.Visits)*c.VisitMicros+float64(t.Pushes)*c.PushMicros)/1e6/t.Seconds
	c.DeliveryMicros = each("deliveryMicros", t, p.Rest, others, t.DeliveriesPerSecond*t.Seconds)
}
