package scenario

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"time"

	"github.com/rookery-im/rookery/bench/report"
)

// History measures what the setting history costs. It runs the mixed traffic of Phones on an empty node
// without history, and on one with history. It fills a third node with conversations of one message,
// short ones of 1,000, and a long one of 100,000. Each ratio is one of medians. The figures and their targets:
//
//   - historyCpu, 1.3: the CPU of a delivery with history, over that without.
//   - historyPage, 2: the time for a page of 50 over the whole long conversation, over that in short ones.
//   - historyWake, 1: the time of a user's first request after a restart, with a short conversation, over
//     that with one message. historyWakeLong is the same for the long conversation, from only ten requests.
//   - historyBytes, 300 with a payload of 100: the store's tables, for each message in each of its two histories.
//
// Times include HTTP on loopback. The tables are not compacted first, so they may hold obsolete rows.
// User ids have about 18 characters.
type History struct {
	Short, Long, Pairs int
	phones             Phones
}

const historyPhases = 3

// Name of the scenario.
func (*History) Name() string { return "history" }

// Doc of the scenario.
func (*History) Doc() string {
	return "what history costs: the CPU of phones, a page of a long conversation, waking a user, and disk space (with --self)"
}

// Flags of the scenario.
func (h *History) Flags(fs *flag.FlagSet) {
	h.phones = Phones{Offline: 0.1, History: 1, Chats: mixedChats, HibernateAfter: time.Second}
	fs.IntVar(&h.Short, "short", 1000, "messages in a short conversation")
	fs.IntVar(&h.Long, "long", 100_000, "messages in the long conversation")
	fs.IntVar(&h.Pairs, "pairs", 50, "short conversations, and those of one message; their users are woken")
	fs.IntVar(&h.phones.Users, "users", 5000, "connected users")
	fs.Float64Var(&h.phones.Rate, "rate", 1500, "deliveries a second to connected devices")
	fs.DurationVar(&h.phones.Warm, "warm", 2*time.Second, "warm-up before each phase, not counted")
	fs.DurationVar(&h.phones.During, "during", 6*time.Second, "duration of each of the three phases without history, and of the three with it")
	fs.StringVar(&h.phones.Profiles, "server-profiles", "", "write the node's CPU profile of each phase into this `directory`")
}

// Settings are those of Phones, and let one device read pages without a pause.
func (h *History) Settings() Settings {
	s := h.phones.Settings()
	s.ServeFlags = append(s.ServeFlags, "--rate-requests=1000000/1000000")
	return s
}

// Validate reports every invalid parameter.
func (h *History) Validate() error {
	f := faults{h.phones.Validate()}
	f.check(h.Short >= historyPage && h.Long >= h.Short, "short (%d) must be at least %d, and long (%d) at least short", h.Short, historyPage, h.Long)
	f.check(h.Pairs >= 1, "pairs: %d must be greater than 0", h.Pairs)
	return f.err()
}

// Run measures once. Each of its three parts has an empty node.
func (h *History) Run(ctx context.Context, env *Env) (*report.Result, error) {
	if !env.Node.Own() || len(env.Node.Others) > 0 {
		return nil, errors.New("it empties and restarts one node of its own: use --self, without --nodes")
	}
	r := env.newResult(h.Name())
	without, err := h.traffic(ctx, env, r, "off")
	if err != nil {
		return nil, err
	}
	with, err := h.traffic(ctx, env, r, "90d")
	if err != nil {
		return nil, err
	}
	r.HistoryCPU = report.GrowthOf(without, with)
	if err := (&historyRun{History: h, env: env, result: r}).measure(ctx); err != nil {
		return nil, err
	}
	r.Machine, r.Seconds = env.Machine, time.Since(r.Started).Seconds()
	for i := range r.Phases {
		judge(r, &r.Phases[i])
	}
	return r, nil
}

// traffic returns the CPU of a delivery in each phase.
func (h *History) traffic(ctx context.Context, env *Env, r *report.Result, setting string) (micros []float64, err error) {
	env.Node.SetFlag("history", setting)
	if err := env.Node.Reset(ctx); err != nil {
		return nil, err
	}
	w := &phoneWorld{World: &World{env: env}}
	defer func() { err = errors.Join(err, w.close()) }()
	if err := w.build(ctx, &h.phones, r); err != nil {
		return nil, err
	}
	for i := range historyPhases {
		p, err := h.phones.measure(ctx, w, r, PhaseSpec{Name: fmt.Sprintf("%s-%d", setting, i+1), Drive: w.traffic(mixedChats, h.phones.Rate)})
		if err != nil {
			return nil, err
		}
		micros = append(micros, p.DeliveryMicros())
	}
	return micros, w.audit(ctx, r)
}
