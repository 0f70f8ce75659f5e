package scenario

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/rookery-im/rookery/bench/machine"
	"github.com/rookery-im/rookery/bench/report"
)

// Large fills an empty node to several sizes, and runs the mixed traffic of Phones on each. The run needs
// 2.5 times the largest size plus 2 GB of free space.
//
// Each GB of the store has about 24,000 offline users, 48,000 conversations and 240,000 waiting messages
// of 4,000 bytes. A store of short messages has far more rows. Three steps follow the fill. Each begins
// with kill -9, and a start with the node's files dropped from the page cache:
//
//  1. The oldest 1,000 messages, which are spread over the store, are acked. One pass erases them on the idle node.
//  2. Five phases of traffic run without a pass.
//  3. Traffic runs while a pass erases what those phases left, for the length of five phases at most.
//
// Whatever the node reads returns to the page cache, so the run does not show a store that is larger than memory.
type Large struct {
	Sizes         string
	Waiting       int
	StoredPayload int
	EraseWithin   time.Duration
	phones        Phones
}

const (
	largePhases = 5
	// Compactions and erasure may hold a second copy of the store. The rest is for the log and disk-reserve.
	spaceFactor, spaceExtra = 2.5, 2e9
)

// Name of the scenario.
func (*Large) Name() string { return "large" }

// Doc of the scenario.
func (*Large) Doc() string {
	return "the traffic of phones on stores of several sizes: how CPU, memory, erasure and a restart grow with the store (with --self)"
}

// Flags of the scenario.
func (l *Large) Flags(fs *flag.FlagSet) {
	l.phones = Phones{Offline: 0.1, History: 1, Chats: mixedChats, HibernateAfter: time.Second}
	fs.StringVar(&l.Sizes, "sizes", "500MB,5GB", "sizes of the store, in MB or GB, separated by commas")
	fs.IntVar(&l.Waiting, "waiting", 5, "waiting messages in each of a stored mailbox's 4 conversations")
	fs.IntVar(&l.StoredPayload, "stored-payload", 4000, "bytes of a waiting message; smaller ones make more rows, and fill more slowly")
	fs.DurationVar(&l.EraseWithin, "erase-within", 2*time.Minute, "the node's erase-within for the measured passes; all users must connect within a sixth of it")
	fs.IntVar(&l.phones.Users, "users", 5000, "connected users")
	fs.Float64Var(&l.phones.Rate, "rate", 1500, "deliveries a second to connected devices")
	fs.DurationVar(&l.phones.Warm, "warm", 3*time.Second, "warm-up before each phase, not counted")
	fs.DurationVar(&l.phones.During, "during", 6*time.Second, "duration of each of the five phases")
	fs.StringVar(&l.phones.Profiles, "server-profiles", "", "write the node's CPU profile of each phase into this `directory`")
}

// Settings are those of Phones, without erasure.
func (l *Large) Settings() Settings {
	s := l.phones.Settings()
	s.ServeFlags = append(s.ServeFlags, "--erase-within="+noErasure.String())
	return s
}

// Validate reports every invalid parameter.
func (l *Large) Validate() error {
	f := faults{l.phones.Validate()}
	for size := range strings.SplitSeq(l.Sizes, ",") {
		f.check(sizeBytes(size) > 0, "sizes: %q is not a whole number of MB or GB, such as 500MB", size)
	}
	f.check(slices.Contains([]int{1, 2, 5, 10, 25, 50}, l.Waiting), "waiting: %d must be 1, 2, 5, 10, 25 or 50, so that 1,000 messages fill whole mailboxes", l.Waiting)
	f.check(l.StoredPayload >= 16 && l.StoredPayload <= 64<<10, "stored-payload: %d must be between 16 and 65536", l.StoredPayload)
	f.check(l.EraseWithin >= hurriedErasure, "erase-within: %v must be at least %v", l.EraseWithin, hurriedErasure)
	return f.err()
}

// sizeBytes returns 0 for an invalid size.
func sizeBytes(size string) float64 {
	for unit, bytes := range map[string]float64{"MB": 1e6, "GB": 1e9} {
		number, found := strings.CutSuffix(size, unit)
		if n, err := strconv.ParseUint(number, 10, 32); found && err == nil {
			return float64(n) * bytes
		}
	}
	return 0
}

func (l *Large) checkSpace(dir string) error {
	free, err := machine.FreeBytes(dir)
	if err != nil {
		return err
	}
	for size := range strings.SplitSeq(l.Sizes, ",") {
		if need := spaceFactor*sizeBytes(size) + spaceExtra; need > float64(free) {
			return fmt.Errorf("a store of %s needs %.1f GB of free space, and %s has %.1f GB: lower --sizes, or choose another --dir", size, need/1e9, dir, float64(free)/1e9)
		}
	}
	return nil
}

// Run measures once.
func (l *Large) Run(ctx context.Context, env *Env) (*report.Result, error) {
	if !env.Node.Own() || len(env.Node.Others) > 0 {
		return nil, errors.New("it fills and kills one node of its own: use --self, without --nodes")
	}
	if err := l.checkSpace(env.Node.About.Data); err != nil {
		return nil, err
	}
	r := env.newResult(l.Name())
	for i, size := range strings.Split(l.Sizes, ",") {
		if i > 0 {
			env.Node.SetFlag("erase-within", noErasure.String())
			if err := env.Node.Reset(ctx); err != nil {
				return nil, err
			}
		}
		run := &largeRun{Large: l, env: env, result: r, store: report.Store{Size: size}}
		if err := run.measure(ctx); err != nil {
			return nil, fmt.Errorf("%s: %w", size, err)
		}
		if r.Stores = append(r.Stores, run.store); i > 0 {
			r.StoreRatios = run.store.Over(&r.Stores[0])
		}
	}
	r.Machine, r.Seconds = env.Machine, time.Since(r.Started).Seconds()
	for i := range r.Phases {
		judge(r, &r.Phases[i])
	}
	return r, nil
}

// largeRun measures one size.
type largeRun struct {
	*Large
	env      *Env
	result   *report.Result
	store    report.Store
	ready    time.Time // of the last restart
	restarts []float64 // seconds, of those with a cold page cache
}

func (l *largeRun) measure(ctx context.Context) (err error) {
	active := &phoneWorld{World: &World{env: l.env}, name: func(i, all int) string { return spreadName('a', i, all) }}
	returning := &World{env: l.env}
	defer func() { err = errors.Join(err, active.close(), returning.Close()) }()
	if err := active.build(ctx, &l.phones, l.result); err != nil {
		return err
	}
	if err := active.Cut(ctx, allPhones, Everybody); err != nil {
		return err
	}
	if err := l.fill(ctx, returning); err != nil {
		return err
	}
	if err := l.eraseLeftovers(ctx); err != nil {
		return err
	}
	if err := l.eraseAcked(ctx, returning); err != nil {
		return err
	}
	if err := l.reconnect(ctx, active, noErasure); err != nil {
		return err
	}
	without := make([]report.Phase, largePhases)
	for i := range without {
		spec := PhaseSpec{Name: fmt.Sprintf("%s-%d", l.store.Size, i+1), Drive: active.traffic(mixedChats, l.phones.Rate)}
		if without[i], err = l.phones.measure(ctx, active, l.result, spec); err != nil {
			return err
		}
	}
	during, err := l.eraseUnderLoad(ctx, active)
	if err != nil {
		return err
	}
	l.store.Summarize(without, during, l.restarts)
	return active.audit(ctx, l.result)
}

// restart kills the node, drops its files from the page cache, and times its start.
func (l *largeRun) restart(ctx context.Context, eraseWithin time.Duration) error {
	n := l.env.Node
	if err := errors.Join(n.Kill(), machine.DropCache(n.About.Data)); err != nil {
		return err
	}
	n.SetFlag("erase-within", eraseWithin.String())
	began := time.Now()
	if err := n.Start(ctx); err != nil {
		return err
	}
	l.ready = time.Now()
	took := l.ready.Sub(began).Seconds()
	l.restarts = append(l.restarts, took)
	l.env.Printf("killed; ready %.2f s after a start with a cold page cache", took)
	return nil
}

// reconnect restarts the node, and connects the active users.
func (l *largeRun) reconnect(ctx context.Context, w *phoneWorld, eraseWithin time.Duration) error {
	if err := w.Cut(ctx, allPhones, Everybody); err != nil {
		return err
	}
	if err := l.restart(ctx, eraseWithin); err != nil {
		return err
	}
	_, err := w.Connect(ctx, allPhones, Everybody)
	return err
}

// audit adds the account of a world's messages to a result that has several worlds.
func (w *World) audit(ctx context.Context, r *report.Result) error {
	part := report.New(r.Scenario)
	err := w.Finish(ctx, part)
	r.Account(r.Tally.Plus(part.Tally))
	r.Problems, r.Notes = append(r.Problems, part.Problems...), append(r.Notes, part.Notes...)
	r.LostConnections += part.LostConnections
	for _, why := range part.Invalid {
		r.Invalidate("%s", why)
	}
	return err
}
