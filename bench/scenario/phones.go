package scenario

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/rookery-im/rookery/bench/load"
	"github.com/rookery-im/rookery/bench/load/latency"
	"github.com/rookery-im/rookery/bench/load/pace"
	"github.com/rookery-im/rookery/bench/load/people"
	"github.com/rookery-im/rookery/bench/report"
)

// Phones is a messenger's traffic: many users who each get a message now and then, so that most
// messages wake their recipient, unless the users are Resident.
type Phones struct {
	Users          int
	Offline        float64
	History        int
	Chats          string
	Mix            mix
	TargetP99      time.Duration
	Rate           float64 // the last of Ramp
	Ramp           []float64
	Connects       float64
	Costs          bool
	Warm, During   time.Duration
	HibernateAfter time.Duration
	Resident       bool
	Search         bool
	Restarts       bool
	RollingRestart bool
	Profiles       string

	// Peak sets these.
	accounts           int     // all users, if there are more than those with chats
	deliveriesPerVisit float64 // gives Connects, unless that is set

	parts int // set by Divide; Ramp remains the total over all parts, because the phase names use it
	given func(flag string) bool
}

// A phase has one chat type, or is mixed. In a mixed phase, --mix sets the share of each type.
const (
	phoneChats  = "direct,groups8,groups40,mixed"
	directChats = "direct"
	mixedChats  = "mixed"
	awayChats   = "away" // direct chats with offline phones, which fetch each message at a visit
)

// How long an idle user stays in memory, among waking users and by the node's default.
const (
	wakingHibernateAfter   = time.Second
	residentHibernateAfter = 5 * time.Second
)

const liftAcceptRate = "--accept-rate=100000"

// phonesSettle allows for the queue that a rate far too high leaves behind.
const phonesSettle = 2 * time.Minute

// Name of the scenario.
func (*Phones) Name() string { return "phones" }

// Doc of the scenario.
func (*Phones) Doc() string {
	return "chat app traffic: measures the CPU cost of each chat type, and the maximum throughput at a target latency"
}

// Flags of the scenario.
func (p *Phones) Flags(fs *flag.FlagSet) {
	*p = Phones{Offline: 0.1, Rate: 1500, During: 10 * time.Second, Chats: phoneChats, Search: true}
	p.flags(fs)
}

// flags takes the defaults that presets change from p.
func (p *Phones) flags(fs *flag.FlagSet) {
	fs.IntVar(&p.Users, "users", 10_000, "connected users")
	fs.Float64Var(&p.Offline, "offline", p.Offline, "offline users, as a fraction of all users who have chats. Offline users receive push notifications, and are not counted in --users")
	p.Ramp = []float64{p.Rate}
	fs.Var(rampFlag{p}, "rate", "target rate in `deliveries` per second; a list such as 200,400,800 runs a ramp, with one phase per rate")
	fs.Float64Var(&p.Connects, "connects", 0, "reconnects per second. In one reconnect, an offline phone connects, fetches its queued messages and disconnects after 2 s")
	fs.DurationVar(&p.Warm, "warm", 3*time.Second, "warm-up before each phase; excluded from the results")
	fs.DurationVar(&p.During, "during", p.During, "duration of each phase")
	fs.IntVar(&p.History, "history", 1, "messages sent to each contact and group during setup")
	fs.StringVar(&p.Chats, "chats", p.Chats, "chat types to run, one phase each, separated by commas. The types are \"direct\", \"groupsN\" (groups of N members), \"mixed\" and \"away\" (offline recipients). With --mix, the default is \"mixed\"")
	p.Mix = defaultMix()
	fs.Var(&p.Mix, "mix", "relative `shares` of deliveries for each chat type in the mixed phase, such as direct=70,group8=20,group200=10")
	fs.DurationVar(&p.TargetP99, "target-p99", report.DefaultTargetMs*time.Millisecond,
		"p99 latency target for the throughput search (--search). If you set this flag in a run without a search, the run must meet the target at the lowest --rate, or it fails")
	p.given = func(name string) (given bool) {
		fs.Visit(func(f *flag.Flag) { given = given || f.Name == name })
		return given
	}
	fs.DurationVar(&p.HibernateAfter, "hibernate-after", wakingHibernateAfter, "value of the node's hibernate-after setting (how long an idle user stays in memory); with --self, the benchmark starts the node with this value")
	fs.BoolVar(&p.Resident, "resident", p.Resident, "keep the node's default timers for hibernation and checkpoints, so that users stay in memory")
	fs.BoolVar(&p.Costs, "costs", true, "if the run has reconnects, add five phases that measure the CPU cost of a reconnect, a push notification and a heartbeat. These phases are skipped with --costs=false or --part")
	fs.BoolVar(&p.Search, "search", p.Search, "search for the maximum throughput that meets --target-p99 for 30 s, using the last chat type in --chats. The search is skipped with --search=false, with --part, or if --rate is a list")
	fs.BoolVar(&p.Restarts, "restarts", false, "expect nodes to restart during the run: collect no server metrics, skip the throughput search (--search), and keep the run valid if the load generator lags")
	fs.BoolVar(&p.RollingRestart, "rolling-restart", false, "with --self --nodes 3: add a traffic phase in which each node in turn is stopped with SIGTERM and restarted; implies --restarts")
	fs.StringVar(&p.Profiles, "server-profiles", "", "write the first node's CPU profile of each phase into this `directory`")
}

// rampFlag is --rate.
type rampFlag struct{ p *Phones }

func (f rampFlag) String() string {
	if f.p == nil {
		return ""
	}
	return strings.ReplaceAll(strings.Trim(fmt.Sprint(f.p.Ramp), "[]"), " ", ",")
}

// withThousands is far more likely one rate than a ramp from under 10 to 100 or more.
var withThousands = regexp.MustCompile(`^\d,\d{3}$`)

func (f rampFlag) Set(list string) (err error) {
	if withThousands.MatchString(list) {
		return fmt.Errorf("write %s for one rate, or %q for a ramp", strings.Replace(list, ",", "", 1), strings.Replace(list, ",", ", ", 1))
	}
	f.p.Ramp = nil
	for text := range strings.SplitSeq(list, ",") {
		if f.p.Rate, err = strconv.ParseFloat(strings.TrimSpace(text), 64); err != nil {
			return fmt.Errorf("%q is not a number; write --rate 300, or --rate 100,200,400 for a ramp", text)
		}
		f.p.Ramp = append(f.p.Ramp, f.p.Rate)
	}
	return nil
}

// Divide reduces the users and rates to the part's share. It also turns off the rate search and the cost phases, which
// would need a coordinator.
func (p *Phones) Divide(part report.Part) {
	p.parts, p.Search, p.Costs = part.Of, false, false
	p.Users, p.Connects = part.Share(p.Users), p.Connects/float64(part.Of)
	// Each part rounds its own number of users with chats, so that number can exceed the part's share of the accounts.
	if p.accounts > 0 {
		p.accounts = max(part.Share(p.accounts), people.New(p.Users, p.Offline, 0).All)
	}
}

// share returns this generator's share of a total rate.
func (p *Phones) share(rate float64) float64 { return rate / float64(max(1, p.parts)) }

// groupSizes returns directSize, followed by the sizes of all groups in the run.
func (p *Phones) groupSizes() []int {
	sizes := append(slices.Collect(maps.Keys(p.Mix)), directSize)
	for chats := range strings.SplitSeq(p.Chats, ",") {
		size, _ := sizeOf(chats)
		sizes = append(sizes, size)
	}
	slices.Sort(sizes)
	return slices.Compact(sizes)
}

// visits returns how many there are in a second, at a rate of deliveries.
func (p *Phones) visits(rate float64) float64 {
	if p.Connects == 0 && p.deliveriesPerVisit > 0 {
		return rate / p.deliveriesPerVisit
	}
	return p.Connects
}

func (p *Phones) hasChats(kind string) bool {
	return slices.Contains(strings.Split(p.Chats, ","), kind)
}

func (p *Phones) hasVisits() bool { return p.visits(p.Rate) > 0 }

func (p *Phones) hasRestarts() bool { return p.Restarts || p.RollingRestart }

func (p *Phones) searches() bool { return p.Search && !p.hasRestarts() && len(p.Ramp) == 1 }

// Settings make users hibernate and rows leave memory within seconds, as those of a far larger
// population do between two messages. Resident users have the node's default timers.
func (p *Phones) Settings() Settings {
	flags := []string{liftAcceptRate, "--push-allow-networks=127.0.0.1"}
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
	if p.given("mix") && !p.given("chats") {
		p.Chats = mixedChats
	}
	for name := range strings.SplitSeq(p.Chats, ",") {
		_, known := sizeOf(name)
		f.check(known || name == mixedChats || name == awayChats, "chats: %q is not direct, mixed, away, or groupsN for groups of N members", name)
	}
	f.check(!p.given("mix") || p.hasChats(mixedChats), "mix: --chats must include mixed")
	largest := slices.Max(p.groupSizes())
	f.check(p.Users < 40 || p.Users >= largest, "users: %d are too few for a group of %d", p.Users, largest)
	f.check(p.TargetP99 >= time.Millisecond && p.TargetP99 <= time.Minute, "target-p99: %v must be between 1ms and 1m", p.TargetP99)
	if p.hasChats(awayChats) {
		f.check(p.hasVisits(), "chats: away needs reconnects: pass --connects")
		f.check(!p.searches(), "chats: away measures no delivery latency, so a search is not possible: pass --search=false")
	}
	f.check(p.Users >= 40, "users: %d must be at least 40", p.Users)
	f.check(p.Offline >= 0 && p.Offline <= 0.5, "offline: %g must be between 0 and 0.5", p.Offline)
	f.check(p.History >= 0, "history: %d must not be negative", p.History)
	f.rate(p.Rate)
	highest := p.Rate
	for _, rate := range p.Ramp[:max(0, len(p.Ramp)-1)] {
		f.rate(rate)
		highest = max(highest, rate)
	}
	p.checkVisits(&f, p.visits(p.share(highest)))
	f.durations(p.During, p.Warm)
	f.check(p.HibernateAfter >= time.Second, "hibernate-after: %v must be at least 1s", p.HibernateAfter)
	f.check(!p.Resident || p.HibernateAfter == wakingHibernateAfter, "hibernate-after: cannot be combined with --resident")
	f.check(!p.hasRestarts() || p.Profiles == "", "server-profiles: cannot be combined with --restarts or --rolling-restart")
	return f.err()
}

// checkVisits checks that the offline phones suffice for so many visits a second.
func (p *Phones) checkVisits(f *faults, visits float64) {
	f.check(p.Connects >= 0, "connects: %g must not be negative", p.Connects)
	withChats := people.New(p.Users, p.Offline, 0).All
	f.check(p.accounts == 0 || p.accounts >= withChats && p.accounts <= accountsMax, "accounts: %d must be between %d (the number of users with chats) and %d", p.accounts, withChats, accountsMax)
	if visits > 0 {
		offline, needed := max(withChats, p.accounts)-p.Users, 2*visits*load.Stay.Seconds()
		f.check(withChats > p.Users, "offline: reconnects need offline users with chats")
		f.check(float64(offline) >= needed, "connects: %g reconnects per second need %.0f offline users, and there are %d", visits, needed, offline)
	}
}

// Run measures once.
func (p *Phones) Run(ctx context.Context, env *Env) (*report.Result, error) {
	return p.run(ctx, env, p.Name())
}

func (p *Phones) run(ctx context.Context, env *Env, name string) (_ *report.Result, err error) {
	r := env.newResult(name)
	r.Population, _ = p.population()
	if p.given("target-p99") || p.searches() && env.Side == nil {
		r.TargetP99Ms = latency.Millis(p.TargetP99)
	}
	if !env.Node.Own() {
		r.Note("the population is reported as %s, but that depends on the node's timers, which the benchmark sets only with --self", r.Population)
	}
	if p.hibernationOverridden(env.Node.Set) {
		r.Note("the users may not be %s: --serve-flag has set the node's hibernate-after", r.Population)
	}
	if p.Restarts {
		env.unobserved = "--restarts is set"
	} else if p.RollingRestart {
		env.unobserved = "--rolling-restart is set"
	}
	if env.Node.Own() {
		empty, err := env.look(ctx)
		if err != nil {
			return nil, err
		}
		r.EmptyAnonymousBytes = float64(empty.process.Anonymous)
	}

	w := &phoneWorld{World: &World{env: env}}
	defer func() { err = errors.Join(err, w.close()) }()
	if err := w.build(ctx, p, r); err != nil {
		return nil, err
	}
	last, err := p.measureTraffic(ctx, w, r)
	if err != nil {
		return nil, err
	}
	r.SetTraffic()

	if p.hasVisits() && p.Costs && !p.RollingRestart {
		if err := p.measureCosts(ctx, w, r, last); err != nil {
			return nil, err
		}
	}
	if p.searches() && env.Side == nil {
		if err := p.search(ctx, w, r, last); err != nil {
			return nil, err
		}
	} else if r.TargetP99Ms > 0 {
		r.SetHighestStep()
	}
	return r, w.Finish(ctx, r)
}

// measureTraffic runs the phases with chats, and returns the last.
func (p *Phones) measureTraffic(ctx context.Context, w *phoneWorld, r *report.Result) (last report.Phase, err error) {
	kinds := strings.Split(p.Chats, ",")
	for i, chats := range kinds {
		// In a distributed run, the offline users fetch their messages only after the last phase. Fetching takes an
		// unknown time, so it does not fit into the fixed schedule that the parts share.
		if last, err = p.ramp(ctx, w, r, chats, p.parts > 0 && i < len(kinds)-1); err != nil {
			return last, err
		}
	}
	if p.RollingRestart {
		return p.measureRestart(ctx, w, r, last)
	}
	return last, nil
}

// ramp runs one phase for each rate, and returns the last.
func (p *Phones) ramp(ctx context.Context, w *phoneWorld, r *report.Result, chats string, unsettled bool) (last report.Phase, err error) {
	for i, rate := range p.Ramp {
		s := PhaseSpec{Name: chats, Chats: chats, Drive: w.traffic(chats, p.share(rate)), Overload: p.hasRestarts(), Unsettled: unsettled || i < len(p.Ramp)-1}
		if chats != awayChats {
			s.Deliveries = p.share(rate)
		}
		if len(p.Ramp) > 1 {
			s.Name = fmt.Sprintf("%s-%g", chats, rate)
		}
		if last, err = p.measure(ctx, w, r, s); err != nil {
			break
		}
	}
	return last, err
}

// search repeats a phase at other rates, and confirms the highest that holds.
func (p *Phones) search(ctx context.Context, w *phoneWorld, r *report.Result, first report.Phase) error {
	latest := map[float64]report.Phase{p.Rate: first}
	highest, err := pace.HighestConfirmed(p.Rate, first.Holds(r.TargetP99Ms), p.During, func(rate float64, during time.Duration) (bool, error) {
		name := fmt.Sprintf("%s-%.0f", first.Name, rate)
		if during != p.During {
			name += "-confirm"
		}
		trial := *p
		trial.During = during
		phase, err := trial.measure(ctx, w, r, PhaseSpec{
			Name: name, Chats: first.Chats, Drive: w.traffic(first.Chats, rate), Deliveries: rate, Overload: true, Trial: true,
		})
		latest[rate] = phase
		return phase.Holds(r.TargetP99Ms), err
	})
	r.SetHighest(highest, latest[highest])
	return err
}

// measure runs one phase. Unless it is Unsettled, the offline users fetch their messages after it,
// so that it ends with every message accounted for.
func (p *Phones) measure(ctx context.Context, w *phoneWorld, r *report.Result, s PhaseSpec) (report.Phase, error) {
	if !w.unsettled {
		if err := w.Cut(ctx, offlinePhones, Everybody); err != nil {
			return report.Phase{}, err
		}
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
		_, err := w.wait(ctx, s.Name+", last deliveries", backlogTimeout, func(st load.Status) bool {
			if w.env.Part != nil && s.Unsettled {
				return w.env.turnIsOver()
			}
			return lastDelivered(st) && (w.env.Part == nil || w.env.turnIsOver())
		})
		if err == nil && !s.Unsettled {
			_, err = w.Connect(ctx, offlinePhones, Everybody)
		}
		return err
	}
	phase, err := w.Measure(ctx, s)
	if err = errors.Join(err, profiled()); err != nil {
		return phase, err
	}
	if phase.DeliveriesPerSecond == 0 && !s.Overload && s.Drive.Parts != nil {
		r.Invalidate("%s: no delivery was measured: raise --rate or --during", s.Name)
	}
	phase.Pushes = pushes
	r.Phases = append(r.Phases, phase)
	if c := phase.Chat(); c != (report.Chat{}) {
		w.env.Printf("%s: %.0f deliveries/s; p99 send latency %.1f ms, p99 delivery latency %.1f ms; %d refused",
			s.Name, phase.DeliveriesPerSecond, c.SentP99Ms, c.DeliverP99Ms, phase.Refused)
	}
	return phase, nil
}

// lastDelivered reports whether the connected devices have all that they are going to get. Those
// that have lost their connection must be back, or the latencies would leave out the worst.
func lastDelivered(s load.Status) bool {
	answered := s.Tally.Accepted+s.Tally.Refused >= s.Tally.Sent
	return s.Live >= s.Wanted && (answered && quiet(s, 0) || quiet(s, stuck))
}

func (p *Phones) profile(ctx context.Context, env *Env, name string) error {
	data, err := env.Node.Profile(ctx, p.During)
	if err != nil {
		return err
	}
	dir := p.Profiles
	if env.Side != nil && env.Side.second {
		dir = filepath.Join(dir, "beside")
	}
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return err
	}
	return os.WriteFile(filepath.Join(dir, name+".pprof"), data, 0o644)
}
