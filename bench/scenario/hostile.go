package scenario

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"os/exec"
	"strings"
	"time"

	"github.com/rookery-im/rookery/bench/hostile"
	"github.com/rookery-im/rookery/bench/load"
	"github.com/rookery-im/rookery/bench/report"
	"github.com/rookery-im/rookery/bench/target"
)

// Hostile is people who talk at a steady pace while others attack the node.
type Hostile struct {
	Users     int
	Rate      float64
	Warm      time.Duration
	During    time.Duration
	Rounds    int
	Attacks   string
	Attackers int
	Conns     int
}

// The second byte of the attackers' addresses, which no worker has: the first, and how many.
const attackSubnet, attackSubnets = 200, 50

// Name of the scenario.
func (*Hostile) Name() string { return "hostile" }

// Doc of the scenario.
func (*Hostile) Doc() string {
	return "users in pairs at a steady pace, with an attack and with a control that takes the same processor time: how much slower the node makes them (run it with --serve-flag --rate-sends=128/1024 --serve-flag --registration=open)"
}

// Flags of the scenario.
func (h *Hostile) Flags(fs *flag.FlagSet) {
	fs.IntVar(&h.Users, "users", 400, "users, two and two of whom talk")
	fs.Float64Var(&h.Rate, "rate", 1000, "messages a second, of all together")
	fs.DurationVar(&h.Warm, "warm", time.Second, "warm-up before each phase, not counted")
	fs.DurationVar(&h.During, "during", 6*time.Second, "how long each phase is measured")
	fs.IntVar(&h.Rounds, "rounds", 3, "how often each attack is measured; what was delivered in all rounds is compared")
	fs.StringVar(&h.Attacks, "attack", "half-open,slow-body,slow-payload,tiny-fragments,frame-flood,logins", "attacks, with commas between them, or all; control measures the control itself, which ought to give x1")
	fs.IntVar(&h.Attackers, "attackers", 64, "accounts of the attackers")
	fs.IntVar(&h.Conns, "conns", 2000, "connections of an attack that only holds them")
}

// Validate names every fault of the parameters.
func (h *Hostile) Validate() error {
	var f faults
	f.even("users", h.Users)
	f.check(h.Rate > 0, "rate: %g is not above 0", h.Rate)
	f.check(h.During > 0 && h.Warm >= 0, "during, warm: %v, %v", h.During, h.Warm)
	f.check(h.Rounds > 0, "rounds: %d is not above 0", h.Rounds)
	f.check(h.Attackers > 0 && h.Conns > 0, "attackers, conns: %d, %d are not above 0", h.Attackers, h.Conns)
	for _, name := range h.attacks() {
		_, ok := hostile.Find(name)
		ok = ok || name == hostile.Control
		f.check(ok, "attack: there is none called %q; they are %s", name, strings.Join(hostile.Names(), ", "))
	}
	return f.err()
}

func (h *Hostile) attacks() []string {
	if h.Attacks == "all" {
		return hostile.Names()
	}
	return strings.Split(h.Attacks, ",")
}

// settling is how long the users talk before the first attack.
const settling = 8 * time.Second

// Run measures once.
func (h *Hostile) Run(ctx context.Context, env *Env) (_ *report.Result, err error) {
	r := report.New(h.Name())
	w, err := env.Build(ctx, Descriptors, Group{Users: h.Users, Devices: 1, Pattern: Both})
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, w.Close()) }()
	if _, err := w.Connect(ctx, 0, Everybody, StayAway); err != nil {
		return nil, err
	}
	// Whoever has just come is one of a crowd to the node, and not yet of the people
	// whom it keeps from one.
	if _, err := w.Measure(ctx, Stretch{Name: "settling", Drive: load.Drive{Rate: h.Rate}, During: settling}); err != nil {
		return nil, err
	}
	if err := h.measure(ctx, env, w, r); err != nil {
		return nil, err
	}
	last := &r.Phases[len(r.Phases)-2] // with an attack; behind it stands its control
	r.Rate, r.ServerCPUPerMillion, r.ClientCPUPerMillion = last.Rate, last.ServerCPUPerMillion, last.ClientCPUPerMillion
	r.SentMs, r.DeliverMs, r.ReceiptMs = last.SentMs, last.DeliverMs, last.ReceiptMs
	worst(r)
	return r, w.Finish(ctx, r)
}

// field makes the accounts of the n-th attack. They and its addresses are its own: it is not to
// meet a node that holds them off already for what the attack before did.
func (h *Hostile) field(ctx context.Context, env *Env, n int) (hostile.Field, error) {
	f := hostile.Field{Address: env.Node.Address, Subnet: byte(attackSubnet + n%attackSubnets), Conns: h.Conns}
	prefix, _, err := newRun()
	if err != nil {
		return f, err
	}
	made, err := env.Node.MakeUsers(ctx, prefix+"x", h.Attackers+1, 1, target.Tokens, func(int) {})
	if err != nil {
		return f, err
	}
	f.Victim = made[h.Attackers].Name
	for _, u := range made[:h.Attackers] {
		f.Attackers = append(f.Attackers, hostile.User{Name: u.Name, Tokens: []string{u.Devices[0].Token}})
	}
	return f, nil
}

// measure every attack, as often as asked, and judge them all in the end: what
// chance does is known from all of them together.
func (h *Hostile) measure(ctx context.Context, env *Env, w *World, r *report.Result) error {
	var ordeals []*ordeal
	var calm []report.Phase
	for i, name := range h.attacks() {
		field, err := h.field(ctx, env, i)
		if err != nil {
			return err
		}
		o := &ordeal{name: name}
		for range h.Rounds {
			if err := o.round(ctx, h, env, w, field); err != nil {
				return fmt.Errorf("%s: %w", name, err)
			}
		}
		for i := range o.with {
			r.Phases = append(r.Phases, o.with[i], o.control[i])
		}
		slowed := o.slowed()
		env.Say("%s: x%.2f on average, x%.2f at p50, x%.2f at p99", name, slowed.mean, slowed.p50, slowed.p99)
		r.P99Ratio = max(r.P99Ratio, slowed.p99)
		ordeals, calm = append(ordeals, o), append(calm, o.control...)
	}
	c := chanceOf(calm, h.Rounds)
	for _, o := range ordeals {
		r.Note("%s", o.judge(c))
	}
	r.Note("chance: where nobody attacks, nine of ten such comparisons are within x%.2f on average, x%.2f at p50 and x%.2f at p99", c.mean, c.p50, c.p99)
	return nil
}

// beside measures a stretch while an attacker does as it is told.
func (e *Env) beside(ctx context.Context, w *World, s Stretch, o hostile.Orders) (report.Phase, hostile.Report, error) {
	ended, err := e.attack(ctx, o)
	if err != nil {
		return report.Phase{}, hostile.Report{}, err
	}
	p, err := w.Measure(ctx, s)
	said, failed := ended()
	p.Overload = true // who attacks takes the generator's processor as well
	return p, said, errors.Join(err, failed)
}

// attack starts an attacker in a process of its own; ended waits for its report.
func (e *Env) attack(ctx context.Context, o hostile.Orders) (ended func() (hostile.Report, error), err error) {
	if e.Spawn == nil {
		return nil, errors.New("scenario: nothing says how to start an attacker")
	}
	orders, err := json.Marshal(o)
	if err != nil {
		return nil, err
	}
	var out, complaints bytes.Buffer
	cmd := exec.CommandContext(ctx, e.Spawn().Path, "bench", hostile.Command)
	cmd.Stdin, cmd.Stdout, cmd.Stderr = bytes.NewReader(orders), &out, &complaints
	if err := cmd.Start(); err != nil {
		return nil, fmt.Errorf("scenario: start an attacker: %w", err)
	}
	return func() (r hostile.Report, err error) {
		if err := cmd.Wait(); err != nil {
			return r, fmt.Errorf("scenario: the attacker: %w: %s", err, bytes.TrimSpace(complaints.Bytes()))
		}
		if err := json.Unmarshal(out.Bytes(), &r); err != nil {
			return r, fmt.Errorf("scenario: the attacker's report: %w", err)
		}
		if r.Error != "" {
			return r, fmt.Errorf("scenario: the attacker: %s", r.Error)
		}
		return r, nil
	}, nil
}
