package scenario

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/rookery-im/rookery/bench/load"
	"github.com/rookery-im/rookery/bench/relay"
	"github.com/rookery-im/rookery/bench/report"
	"github.com/rookery-im/rookery/bench/target"
)

// Floor is the direct phase and the visits of Phones against a relay, which does only what no durable server can avoid.
//
// The relay exchanges the same frames on as many sockets, and makes one append and one fdatasync before each
// round of answers. Like a node, the relay lets the frames of many clients gather for 1 ms. It has no
// accounts, tokens, idempotency, store or push.
type Floor struct{ phones Phones }

// Name of the scenario.
func (*Floor) Name() string { return "floor" }

// Doc of the scenario.
func (*Floor) Doc() string {
	return "the direct chats and visits of phones against a relay that only reads, syncs and writes: what sockets and disk alone cost"
}

// Flags of the scenario.
func (f *Floor) Flags(fs *flag.FlagSet) {
	f.phones = Phones{Offline: 0.1, Rate: 1500, During: 10 * time.Second, Chats: directChats, HibernateAfter: wakingHibernateAfter}
	f.phones.loadFlags(fs)
}

// Settings put the relay in the place of a node.
func (*Floor) Settings() Settings { return Settings{CheckpointEvery: checkpointEvery, Relay: true} }

// Validate reports every invalid parameter.
func (f *Floor) Validate() error { return f.phones.Validate() }

// Run measures once. The node of env is a relay.
func (f *Floor) Run(ctx context.Context, env *Env) (_ *report.Result, err error) {
	r := env.newResult(f.Name())
	w := &phoneWorld{World: &World{env: env}}
	defer func() { err = errors.Join(err, w.close()) }()
	if err := w.buildOnRelay(ctx, &f.phones); err != nil {
		return nil, err
	}
	p := &f.phones
	if p.hasChats(directChats) {
		phase, err := p.ramp(ctx, w, r, f.Name(), directChats)
		if err != nil {
			return nil, err
		}
		r.Floor = phase.Chat()
		publishLatencies(r, phase)
	}
	if p.hasVisits() {
		// A relay at rest takes no CPU.
		phase, err := p.measure(ctx, w, r, PhaseSpec{Name: "floor, only visits", Drive: load.Drive{Visits: p.visits(p.Rate)}})
		if err != nil {
			return nil, err
		}
		r.Costs.FloorVisitMicros = 1e6 * phase.ServerCores * phase.Seconds / float64(phase.Visits)
	}
	return r, w.Finish(ctx, r)
}

// buildOnRelay leaves all users connected. A relay needs no accounts, and has no groups or push targets.
func (w *phoneWorld) buildOnRelay(ctx context.Context, p *Phones) error {
	all, err := w.populate(p)
	if err != nil {
		return err
	}
	prefix, run, err := newRun()
	if err != nil {
		return err
	}
	users := make([]target.User, max(all.All, p.accounts))
	for i := range users {
		name := fmt.Sprint(prefix, i)
		users[i] = target.User{Name: name, Devices: []target.Device{{Number: relay.Device, Token: name}}}
	}
	s := w.setup(p, all, users)
	s.IdleAfter = 0 // nobody hibernates
	return w.connectAll(ctx, run, s)
}

func (p *Phones) hasChats(kind string) bool {
	return slices.Contains(strings.Split(p.Chats, ","), kind)
}

func (p *Phones) wantsFloor() bool {
	hasComparison := p.hasVisits() && p.Costs || !p.hasVisits() && p.hasChats(directChats)
	return p.Floor && !p.hasRestarts() && hasComparison
}

// measureFloor runs Floor with the load of p. It returns nil if no floor is wanted, or with a note
// in r if there can be none.
func (p *Phones) measureFloor(ctx context.Context, env *Env, r *report.Result) (_ *report.Result, err error) {
	switch {
	case !p.wantsFloor(), env.Side != nil:
		return nil, nil
	case !env.Node.Own():
		r.Note("the floor was not measured: it needs the node's machine and disk, so use --self, or run `rookery bench floor` there")
		return nil, nil
	case len(env.Node.Others) > 0:
		r.Note("the floor is that of one server, without replicas")
	}

	env.Printf("measuring the floor")
	onRelay := *env
	if onRelay.Node, err = env.StartRelay(ctx); err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, onRelay.Node.Close()) }()
	f := Floor{*p}
	f.phones.Ramp, f.phones.History, f.phones.Profiles = []float64{p.Rate}, 0, ""
	if p.hasVisits() { // without pushes, the relay's phones would fetch less than the node's
		f.phones.Chats = ""
	}
	floor, err := onRelay.Run(ctx, &f)
	if err != nil {
		return nil, err
	}
	return floor, floor.Failed()
}
