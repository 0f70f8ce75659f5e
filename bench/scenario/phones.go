package scenario

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/rookery-im/rookery/bench/load"
	"github.com/rookery-im/rookery/bench/load/pace"
	"github.com/rookery-im/rookery/bench/report"
)

// Phones is a messenger's traffic: many users who each get a message now and then, so that most
// messages wake their recipient, unless the users are Resident.
type Phones struct {
	Users          int
	Offline        float64
	History        int
	Chats          string
	Rate           float64
	Warm, During   time.Duration
	HibernateAfter time.Duration
	Resident       bool
	Floor          bool
	Search         bool
	Restarts       bool
	Profiles       string
}

// A phase has one kind of chat, or is mixed: each kind then makes a third of the deliveries.
const (
	phoneChats  = "direct,groups8,groups40,mixed"
	directChats = "direct"
	mixedChats  = "mixed"
)

// How long an idle user stays in memory, among waking users and by the node's default.
const (
	wakingHibernateAfter   = time.Second
	residentHibernateAfter = time.Minute
)

// phonesSettle allows for the queue that a rate far too high leaves behind.
const phonesSettle = 2 * time.Minute

// Name of the scenario.
func (*Phones) Name() string { return "phones" }

// Doc of the scenario.
func (*Phones) Doc() string {
	return "a messenger's traffic, in which most messages wake their recipient: CPU for each kind of chat, and the highest rate that holds"
}

// Flags of the scenario.
func (p *Phones) Flags(fs *flag.FlagSet) {
	p.loadFlags(fs)
	fs.IntVar(&p.History, "history", 1, "earlier messages to each contact and group")
	fs.StringVar(&p.Chats, "chats", phoneChats, "phases to run, separated by commas")
	fs.DurationVar(&p.HibernateAfter, "hibernate-after", wakingHibernateAfter, "the node's hibernate-after, which --self sets")
	fs.BoolVar(&p.Resident, "resident", false, "the node keeps its default timers for hibernation and checkpoints, so that users stay in memory")
	fs.BoolVar(&p.Floor, "floor", true, "run the scenario floor first, and give the cost of direct chats as a multiple of it; --floor=false skips that")
	fs.BoolVar(&p.Search, "search", true, "find the highest rate at which the last of --chats holds a p99 under 100 ms for 30 s; --search=false skips that")
	fs.BoolVar(&p.Restarts, "restarts", false, "nodes may restart during a phase: account for every message, but take no server figures and skip the search")
	fs.StringVar(&p.Profiles, "server-profiles", "", "write the first node's CPU profile of each phase into this `directory`")
}

// loadFlags are those that Floor has too.
func (p *Phones) loadFlags(fs *flag.FlagSet) {
	fs.IntVar(&p.Users, "users", 10_000, "connected users")
	fs.Float64Var(&p.Offline, "offline", 0.1, "share of all users who are offline and have a push target; they come on top of --users")
	fs.Float64Var(&p.Rate, "rate", 1500, "deliveries a second to connected devices")
	fs.DurationVar(&p.Warm, "warm", 3*time.Second, "warm-up before each phase, not counted")
	fs.DurationVar(&p.During, "during", 10*time.Second, "duration of each phase")
}

// Settings make users hibernate and rows leave memory within seconds, as those of a far larger
// population do between two messages. Resident users have the node's default timers.
func (p *Phones) Settings() Settings {
	flags := []string{"--accept-rate=100000", "--push-allow-networks=127.0.0.1"}
	if p.Resident {
		return Settings{ServeFlags: flags}
	}
	return Settings{CheckpointEvery: 2 * time.Second, ServeFlags: slices.Insert(flags, 0, "--hibernate-after="+p.HibernateAfter.String())}
}

// population returns its name in the result, and the silence after which a user hibernates.
func (p *Phones) population() (name string, idle time.Duration) {
	if p.Resident {
		return "resident", residentHibernateAfter
	}
	return "waking", p.HibernateAfter
}

// hibernationOverridden reports whether a node's flags set hibernate-after otherwise than Settings does.
func (p *Phones) hibernationOverridden(flags []string) bool {
	own := p.Settings().ServeFlags
	return slices.ContainsFunc(flags, func(flag string) bool {
		return strings.Contains(flag, "-hibernate-after") && !slices.Contains(own, flag)
	})
}

// Validate reports every invalid parameter.
func (p *Phones) Validate() error {
	var f faults
	for name := range strings.SplitSeq(p.Chats, ",") {
		f.check(slices.Contains(strings.Split(phoneChats, ","), name), "chats: %q is not one of %s", name, phoneChats)
	}
	f.check(p.Users >= 40, "users: %d must be at least 40", p.Users)
	f.check(p.Offline >= 0 && p.Offline <= 0.5, "offline: %g must be between 0 and 0.5", p.Offline)
	f.check(p.History >= 0, "history: %d must not be negative", p.History)
	f.rate(p.Rate)
	f.durations(p.During, p.Warm)
	f.check(p.HibernateAfter >= time.Second, "hibernate-after: %v must be at least 1s", p.HibernateAfter)
	f.check(!p.Resident || p.HibernateAfter == wakingHibernateAfter, "hibernate-after: cannot be combined with --resident")
	f.check(!p.Restarts || p.Profiles == "", "server-profiles: cannot be combined with --restarts")
	return f.err()
}

// Run measures once.
func (p *Phones) Run(ctx context.Context, env *Env) (_ *report.Result, err error) {
	r := report.New(p.Name())
	r.Population, _ = p.population()
	if !env.Node.Own() {
		r.Note("the users are %s only if the node has the timers for that, which only --self sets", r.Population)
	}
	if p.hibernationOverridden(env.Node.Set) {
		r.Note("the users may not be %s: --serve-flag has set the node's hibernate-after", r.Population)
	}
	floor, err := p.measureFloor(ctx, env, r) // while the node is empty and idle
	if err != nil {
		return nil, fmt.Errorf("%w; --floor=false skips the floor", err)
	}
	env.unobserved = p.Restarts
	w := &phoneWorld{World: &World{env: env}}
	defer func() { err = errors.Join(err, w.close()) }()
	if err := w.build(ctx, p, r); err != nil {
		return nil, err
	}
	figures := map[string]*report.Chat{directChats: &r.Direct, "groups8": &r.Groups8, "groups40": &r.Groups40, mixedChats: &r.Mixed}
	var last report.Phase
	for chats := range strings.SplitSeq(p.Chats, ",") {
		if last, err = p.measure(ctx, w, r, PhaseSpec{Name: chats, Drive: w.traffic(chats, p.Rate), Overload: p.Restarts}); err != nil {
			return nil, err
		}
		*figures[chats] = last.Chat()
		if n := last.DeliveriesPerSecond * last.Seconds; chats == mixedChats && n > 0 {
			r.BytesWrittenPerDelivery = float64(last.BytesWritten) / n
		}
	}
	r.ServerCPUPerMillion, r.BytesWrittenPerMessage = last.ServerCPUPerMillion, last.BytesWrittenPerMessage
	publishLatencies(r, last)
	if p.Search && !p.Restarts {
		if err := p.search(ctx, w, r, last); err != nil {
			return nil, err
		}
	}
	err = w.Finish(ctx, r)
	if floor != nil {
		r.AddFloor(floor)
	}
	return r, err
}

// search repeats a phase at other rates, and confirms the highest that holds.
func (p *Phones) search(ctx context.Context, w *phoneWorld, r *report.Result, first report.Phase) error {
	latest := map[float64]report.Phase{p.Rate: first}
	highest, err := pace.HighestConfirmed(p.Rate, first.Holds(), p.During, func(rate float64, during time.Duration) (bool, error) {
		name := fmt.Sprintf("%s-%.0f", first.Name, rate)
		if during != p.During {
			name += "-confirm"
		}
		trial := *p
		trial.During = during
		phase, err := trial.measure(ctx, w, r, PhaseSpec{Name: name, Drive: w.traffic(first.Name, rate), Overload: true})
		latest[rate] = phase
		return phase.Holds(), err
	})
	r.SetHighest(highest, latest[highest])
	return err
}

// measure runs one phase. The offline users fetch their messages after it, so that it ends with
// every message accounted for.
func (p *Phones) measure(ctx context.Context, w *phoneWorld, r *report.Result, s PhaseSpec) (report.Phase, error) {
	if err := w.Cut(ctx, offlinePhones, Everybody); err != nil {
		return report.Phase{}, err
	}
	var pushes uint64
	profiled := func() error { return nil }
	s.Warm, s.During, s.Settle = p.Warm, p.During, phonesSettle
	s.Begin = func(ctx context.Context) error {
		w.pushes.Store(0)
		if p.Profiles != "" {
			done := make(chan error, 1)
			go func() { done <- p.profile(ctx, w.env, s.Name) }()
			profiled = func() error { return <-done }
		}
		return nil
	}
	s.Halted = func(ctx context.Context) error {
		pushes = w.pushes.Load()
		// The connections must not delay the last measured messages.
		_, err := w.wait(ctx, s.Name+", last deliveries", phonesSettle, func(s load.Status) bool {
			return quiet(s, 0)
		})
		if err == nil {
			_, err = w.Connect(ctx, offlinePhones, Everybody, ComeBack)
		}
		return err
	}
	phase, err := w.Measure(ctx, s)
	if err = errors.Join(err, profiled()); err != nil {
		return phase, err
	}
	if phase.DeliveriesPerSecond == 0 && !s.Overload {
		r.Invalidate("%s: no delivery was measured: raise --rate or --during", s.Name)
	}
	phase.Pushes = pushes
	r.Phases = append(r.Phases, phase)
	c := phase.Chat()
	w.env.Printf("%s: %.0f deliveries/s at %.0f µs; p99 of accepted sends %.1f ms, of deliveries %.1f ms; %d refused",
		s.Name, phase.DeliveriesPerSecond, c.Micros, c.SentP99Ms, c.DeliverP99Ms, phase.Refused)
	return phase, nil
}

func (p *Phones) profile(ctx context.Context, env *Env, name string) error {
	data, err := env.Node.Profile(ctx, p.During)
	if err != nil {
		return err
	}
	if err := os.MkdirAll(p.Profiles, 0o755); err != nil {
		return err
	}
	return os.WriteFile(filepath.Join(p.Profiles, name+".pprof"), data, 0o644)
}
