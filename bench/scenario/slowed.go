package scenario

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/rookery-im/rookery/bench/hostile"
	"github.com/rookery-im/rookery/bench/load"
	"github.com/rookery-im/rookery/bench/load/latency"
	"github.com/rookery-im/rookery/bench/report"
)

// attackTrial holds the rounds of one attack. Each round has a phase with the attack and one with a
// control that uses the same CPU time.
type attackTrial struct {
	name       string
	stretch    PhaseSpec
	field      hostile.Field
	newClients *hostile.NewClients

	with, control []trialPhase
}

// trialPhase is the latencies of one phase.
type trialPhase struct {
	report.Phase
	welcomed, registered []time.Duration
	attacker             hostile.Report
}

const (
	// overtime is how much longer the attacker runs than the phase, which starts later.
	overtime = 100 * time.Millisecond
	// recovery is the pause for the node after an attack.
	recovery = 300 * time.Millisecond
	// calmCores is what the control takes where it is measured itself, in place of an attack.
	calmCores = 0.5
)

func (h *Hostile) stretch() PhaseSpec {
	// Overload: the attacker also takes CPU from the generator.
	return PhaseSpec{Drive: load.Drive{Rate: h.Rate}, Warm: h.Warm, During: h.During, Overload: true}
}

// round measures attack and control back to back. The first control runs second, because it needs
// the attacker's CPU time. After that the order alternates, so that drift affects both alike.
func (o *attackTrial) round(ctx context.Context, w *World) error {
	parts := []func(context.Context, *World) error{o.attack, o.calm}
	if len(o.with)%2 == 1 {
		slices.Reverse(parts)
	}
	for _, part := range parts {
		if err := part(ctx, w); err != nil {
			return err
		}
	}
	return nil
}

func (o *attackTrial) lasts() time.Duration { return o.stretch.Warm + o.stretch.During + overtime }

// cores that the attacker of a phase took.
func (o *attackTrial) cores(f trialPhase) float64 {
	return f.attacker.CPU.Seconds() / o.lasts().Seconds()
}

func (o *attackTrial) attack(ctx context.Context, w *World) error {
	f, err := o.measurePhase(ctx, w, o.name, hostile.Orders{Attack: o.name, Cores: calmCores})
	if err != nil {
		return err
	}
	o.with = append(o.with, f)
	// After-effects of the attack during the control would make the attack look harmless.
	if err := o.newClients.Await(ctx); err != nil {
		return err
	}
	return pass(ctx, recovery)
}

func (o *attackTrial) calm(ctx context.Context, w *World) error {
	f, err := o.measurePhase(ctx, w, "control "+o.name, hostile.Orders{Attack: hostile.Control, Cores: o.cores(o.with[len(o.with)-1])})
	if err != nil {
		return err
	}
	o.control = append(o.control, f)
	return nil
}

// measurePhase measures one phase while the attacker process runs.
func (o *attackTrial) measurePhase(ctx context.Context, w *World, name string, orders hostile.Orders) (f trialPhase, err error) {
	orders.Field, orders.During = o.field, o.lasts()
	var invitations []string
	if hostile.Hashes(o.name) {
		invitations = make([]string, max(1, o.stretch.During/hostile.RegisterEvery))
	}
	if err := invite(ctx, w.env, invitations); err != nil {
		return f, err
	}

	ended, err := w.env.attack(ctx, orders)
	if err != nil {
		return f, err
	}
	var coming sync.WaitGroup
	s := o.stretch
	s.Name, s.Begin = name, func(ctx context.Context) error {
		coming.Go(func() { f.welcomed = o.newClients.Connect(ctx, o.stretch.During) })
		if invitations != nil {
			coming.Go(func() { f.registered = o.newClients.Register(ctx, invitations) })
		}
		return nil
	}
	var failed error
	f.Phase, err = w.Measure(ctx, s)
	f.attacker, failed = ended()
	coming.Wait()
	f.OtherCores = max(0, f.OtherCores-o.cores(f)) // the attacker's load is expected
	return f, errors.Join(err, failed)
}

// outcome of the rounds so far, one at least.
func (o *attackTrial) outcome() report.Attack {
	p50 := func(h *latency.Histogram) time.Duration { return h.Quantile(50) }
	p99 := func(h *latency.Histogram) time.Duration { return h.Quantile(99) }
	a := report.Attack{
		Name: o.name, Score: o.with[len(o.with)-1].attacker.Score,
		P50: o.slowed(deliveries, p50), Mean: o.slowed(deliveries, (*latency.Histogram).Mean), P99: o.slowed(deliveries, p99),
		WelcomeP50: o.slowed(welcomes, p50), RegisterP50: o.slowed(registrations, p50),
	}
	for _, f := range o.with {
		for _, wait := range slices.Concat(f.welcomed, f.registered) {
			a.Came++
			if wait >= hostile.ConnectTimeout {
				a.ShutOut++
			}
		}
	}
	return a
}

func deliveries(f trialPhase) *latency.Histogram { return f.Delivered }

func welcomes(f trialPhase) *latency.Histogram { return histogramOf(f.welcomed) }

func registrations(f trialPhase) *latency.Histogram { return histogramOf(f.registered) }

func histogramOf(waits []time.Duration) *latency.Histogram {
	h := latency.New()
	for _, wait := range waits {
		h.Record(wait)
	}
	return h
}

// slowed compares one figure of what was timed.
func (o *attackTrial) slowed(timed func(trialPhase) *latency.Histogram, figure func(*latency.Histogram) time.Duration) report.Slowed {
	of := func(phases []trialPhase) (each []float64, pooled float64) {
		all := latency.New()
		for _, f := range phases {
			h := timed(f)
			all.Add(h)
			each = append(each, latency.Millis(figure(h)))
		}
		return each, latency.Millis(figure(all))
	}
	with, allWith := of(o.with)
	control, allControl := of(o.control)
	s := report.SlowedBy(with, control)
	if allControl > 0 {
		s.Pooled = allWith / allControl
	}
	return s
}
