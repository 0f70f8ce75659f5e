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

// ordeal is an attack that is measured: what the others felt in each round with
// it, and with a control that takes the same processor time.
type ordeal struct {
	name      string
	stretch   Stretch
	field     hostile.Field
	newcomers *hostile.Newcomers

	with, control []felt
}

// felt is one phase.
type felt struct {
	report.Phase
	welcomed, registered []time.Duration
	attacker             hostile.Report
}

const (
	// overtime is how much longer an attacker goes on than the phase ought to last, which begins later.
	overtime = 100 * time.Millisecond
	// recovery is what the node gets to be itself again after an attack.
	recovery = 300 * time.Millisecond
	// calmCores is what the control takes where it is measured itself, in place of an attack.
	calmCores = 0.5
)

func (h *Hostile) stretch() Stretch {
	// Overload: who attacks takes the generator's processor as well.
	return Stretch{Drive: load.Drive{Rate: h.Rate}, Warm: h.Warm, During: h.During, Overload: true}
}

// round measures both, one right after the other. The first control comes last,
// since it has to know what the attacker took; from then on the order turns round
// each time, so that what changes by and by is shared.
func (o *ordeal) round(ctx context.Context, w *World) error {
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

func (o *ordeal) lasts() time.Duration { return o.stretch.Warm + o.stretch.During + overtime }

// cores that the attacker of a phase took.
func (o *ordeal) cores(f felt) float64 { return f.attacker.CPU.Seconds() / o.lasts().Seconds() }

func (o *ordeal) attack(ctx context.Context, w *World) error {
	f, err := o.feel(ctx, w, o.name, hostile.Orders{Attack: o.name, Cores: calmCores})
	if err != nil {
		return err
	}
	o.with = append(o.with, f)
	// A control that met what the attack has left would make it look harmless.
	if err := o.newcomers.Await(ctx); err != nil {
		return err
	}
	return pass(ctx, recovery)
}

func (o *ordeal) calm(ctx context.Context, w *World) error {
	f, err := o.feel(ctx, w, "control "+o.name, hostile.Orders{Attack: hostile.Control, Cores: o.cores(o.with[len(o.with)-1])})
	if err != nil {
		return err
	}
	o.control = append(o.control, f)
	return nil
}

// feel measures a phase while an attacker does as it is told.
func (o *ordeal) feel(ctx context.Context, w *World, name string, orders hostile.Orders) (f felt, err error) {
	orders.Field, orders.During = o.field, o.lasts()
	ended, err := w.env.attack(ctx, orders)
	if err != nil {
		return f, err
	}
	var coming sync.WaitGroup
	s := o.stretch
	s.Name, s.Begin = name, func(ctx context.Context) error {
		coming.Go(func() { f.welcomed = o.newcomers.Come(ctx, o.stretch.During) })
		if hostile.Hashes(o.name) {
			coming.Go(func() { f.registered = o.newcomers.Register(ctx, o.stretch.During) })
		}
		return nil
	}
	var failed error
	f.Phase, err = w.Measure(ctx, s)
	f.attacker, failed = ended()
	coming.Wait()
	f.OtherCores = max(0, f.OtherCores-o.cores(f)) // the attacker is no news
	return f, errors.Join(err, failed)
}

// outcome of the rounds so far, one at least.
func (o *ordeal) outcome() report.Attack {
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
			if wait >= hostile.NewcomerPatience {
				a.ShutOut++
			}
		}
	}
	return a
}

func deliveries(f felt) *latency.Histogram { return f.Delivered }

func welcomes(f felt) *latency.Histogram { return histogramOf(f.welcomed) }

func registrations(f felt) *latency.Histogram { return histogramOf(f.registered) }

func histogramOf(waits []time.Duration) *latency.Histogram {
	h := latency.New()
	for _, wait := range waits {
		h.Record(wait)
	}
	return h
}

// slowed compares one figure of what was timed.
func (o *ordeal) slowed(timed func(felt) *latency.Histogram, figure func(*latency.Histogram) time.Duration) report.Slowed {
	of := func(phases []felt) (each []float64, pooled float64) {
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
