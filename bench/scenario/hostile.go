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
)

// Hostile measures users who send at a steady rate while the node is under attack.
//
// The attacker shares the node's CPUs, so each round pairs an attack with a control: the same process burns
// the same CPU time without contacting the node. Both run under SCHED_IDLE, in alternating order, and the
// first 0.7 s of each is ignored. This cannot model an attacker with more CPU than is left over. Short
// phases mostly measure the bursts that rate limits allow, so the steady state needs a longer --during.
//
// The scenario times deliveries, 25 new connections a second from other networks, and three registrations a
// second during password attacks. A client that is not served in 2 s counts as shut out.
type Hostile struct {
	Users     int
	Rate      float64
	Warm      time.Duration
	During    time.Duration
	Rounds    int
	Attacks   string
	Attackers int
	Conns     int
	HalfOpen  int
	Settle    time.Duration
}

// The second byte of the attackers' addresses, which no worker has: the first, and how many.
const attackSubnet, attackSubnets = 200, 50

// Name of the scenario.
func (*Hostile) Name() string { return "hostile" }

// Doc of the scenario.
func (*Hostile) Doc() string {
	return "how much each attack slows other clients, against a control that uses the same CPU time"
}

// NeedsLimits keeps the default limits, because they are under test.
func (*Hostile) NeedsLimits() bool { return true }

// usualAttacks are one of each kind.
const usualAttacks = "slow-headers,slow-frame,tiny-fragments,never-reads,never-acks,half-open,foreign-tokens,beyond,bad-json,send-flood,registrations,logins,device-churn"

// Flags of the scenario.
func (h *Hostile) Flags(fs *flag.FlagSet) {
	fs.IntVar(&h.Users, "users", 400, "number of users, who send in pairs")
	fs.Float64Var(&h.Rate, "rate", 1000, "total messages per second")
	fs.DurationVar(&h.Warm, "warm", 700*time.Millisecond, "warm-up before each phase, not counted")
	fs.DurationVar(&h.During, "during", 2500*time.Millisecond, "duration of each phase")
	fs.IntVar(&h.Rounds, "rounds", 13, "rounds per attack; confidence bounds need at least 5")
	fs.StringVar(&h.Attacks, "attack", usualAttacks, "comma-separated attacks, or all; control measures the control itself, which should give x1")
	fs.IntVar(&h.Attackers, "attackers", 64, "number of attacker accounts")
	fs.IntVar(&h.Conns, "conns", 2000, "connections for attacks that only hold them open")
	fs.IntVar(&h.HalfOpen, "half-open", 10_000, "connections for the half-open attacks")
	fs.DurationVar(&h.Settle, "settle", 8*time.Second, "how long the users send before the first attack")
}

// Validate reports every invalid parameter.
func (h *Hostile) Validate() error {
	var f faults
	f.even("users", h.Users)
	f.rate(h.Rate)
	f.durations(h.During, h.Warm)
	f.check(h.Rounds > 0, "rounds: %d must be greater than 0", h.Rounds)
	f.check(h.Attackers > 0 && h.Conns > 0 && h.HalfOpen > 0, "attackers, conns, half-open: %d, %d, %d must be greater than 0", h.Attackers, h.Conns, h.HalfOpen)
	f.check(h.Settle > 0, "settle: %v must be greater than 0", h.Settle)
	for _, name := range h.attacks() {
		_, ok := hostile.Find(name)
		ok = ok || name == hostile.Control
		f.check(ok, "attack: unknown attack %q; choose from %s", name, strings.Join(hostile.Names(), ", "))
	}
	return f.err()
}

func (h *Hostile) attacks() []string {
	if h.Attacks == "all" {
		return hostile.Names()
	}
	return strings.Split(h.Attacks, ",")
}

// Run measures once.
func (h *Hostile) Run(ctx context.Context, env *Env) (_ *report.Result, err error) {
	if to := env.Node.Endpoints[0]; to.TLS || !to.ManySources() {
		return nil, errors.New("it needs a node on IPv4 loopback, without TLS")
	}
	r := env.newResult(h.Name())
	w, err := env.Build(ctx, Sockets, Cohort{Users: h.Users, Devices: 1, Pattern: Both})
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, w.Close()) }()
	if _, err := w.Connect(ctx, 0, Everybody); err != nil {
		return nil, err
	}
	// The node protects only established clients from a flood of new connections, so let ours
	// become established.
	if _, err := w.Measure(ctx, PhaseSpec{Name: "settling", Drive: load.Drive{Rate: h.Rate}, During: h.Settle}); err != nil {
		return nil, err
	}
	if err := h.measure(ctx, env, w, r); err != nil {
		return nil, err
	}
	last := &r.Phases[len(r.Phases)-2] // with an attack; its control follows it
	r.Rate, r.ServerCPUPerMillion, r.ClientCPUPerMillion = last.Rate, last.ServerCPUPerMillion, last.ClientCPUPerMillion
	publishLatencies(r, *last)
	worst(r)
	return r, w.Finish(ctx, r)
}

// field creates the accounts of the n-th attack. Each attack has its own accounts and addresses, so
// that it is not penalized for the previous one.
func (h *Hostile) field(ctx context.Context, env *Env, n int, attack string) (hostile.Field, error) {
	f := hostile.Field{Address: env.Node.Endpoints[0].IP.String(), Subnet: byte(attackSubnet + n%attackSubnets), Conns: h.Conns}
	if strings.HasPrefix(attack, "half-open") {
		f.Conns = h.HalfOpen
	}
	users, err := accounts(ctx, env, h.Attackers+1)
	if err != nil {
		return f, err
	}
	f.Victim, f.Attackers = users[0].Name, users[1:]
	if attack == "device-churn" {
		err = invite(ctx, env, f.Invitations[:])
	}
	return f, err
}

// invite fills codes with new invitations, if the node asks for them.
func invite(ctx context.Context, env *Env, codes []string) (err error) {
	for i := 0; i < len(codes) && err == nil && env.Node.About.Registration == "invite"; i++ {
		codes[i], err = env.Node.Admin.Invite(ctx)
	}
	return err
}

// newClientsOf creates the accounts that connect during the attacks.
func newClientsOf(ctx context.Context, env *Env) (*hostile.NewClients, error) {
	n := &hostile.NewClients{Address: env.Node.Endpoints[0].IP.String(), Subnet: attackSubnet + attackSubnets}
	users, err := accounts(ctx, env, int(2*hostile.ConnectTimeout/hostile.ConnectEvery))
	for _, u := range users {
		n.Tokens = append(n.Tokens, u.Tokens...)
	}
	return n, err
}

// accounts creates n accounts with one device each.
func accounts(ctx context.Context, env *Env, n int) (users []hostile.User, err error) {
	prefix, _, err := newRun()
	if err != nil {
		return nil, err
	}
	made, err := env.Node.MakeUsers(ctx, prefix+"x", n, 1, func(int) {})
	if err != nil {
		return nil, err
	}
	for _, u := range made {
		users = append(users, hostile.User{Name: u.Name, Tokens: []string{u.Devices[0].Token}})
	}
	return users, nil
}

// measure every attack, as often as asked.
func (h *Hostile) measure(ctx context.Context, env *Env, w *World, r *report.Result) error {
	newClients, err := newClientsOf(ctx, env)
	if err != nil {
		return err
	}
	for i, name := range h.attacks() {
		o := &attackTrial{name: name, stretch: h.stretch(), newClients: newClients}
		if o.field, err = h.field(ctx, env, i, name); err != nil {
			return err
		}
		for k := range h.Rounds {
			if err := o.round(ctx, w); err != nil {
				return fmt.Errorf("%s: %w", name, err)
			}
			r.Phases = append(r.Phases, o.with[k].Phase, o.control[k].Phase)
		}
		a := o.outcome()
		env.Printf("%s: deliver p50 %v, mean %v, p99 %v; welcome p50 %v", name, a.P50, a.Mean, a.P99, a.WelcomeP50)
		r.Note("%s: the last attacker: %s", name, a.Score)
		r.Attacks, r.P99Ratio = append(r.Attacks, a), max(r.P99Ratio, a.P99.Factor)
	}
	return nil
}

// attack starts an attacker in a process of its own; ended waits for its report.
func (e *Env) attack(ctx context.Context, o hostile.Orders) (ended func() (hostile.Report, error), err error) {
	if e.Spawn == nil {
		return nil, errors.New("scenario: no command to start an attacker")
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
