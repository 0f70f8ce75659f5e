package scenario

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"time"

	"github.com/rookery-im/rookery/bench/load"
	"github.com/rookery-im/rookery/bench/report"
)

// Waiting stores the messages of Offline in two halves. The difference between the two sizes leaves
// out a node's fixed memory.
type Waiting struct{ offline Offline }

// Name of the scenario.
func (*Waiting) Name() string { return "waiting" }

// Doc of the scenario.
func (*Waiting) Doc() string {
	return "memory per queued message, calculated from measurements at two queue sizes"
}

// Flags of the scenario.
func (s *Waiting) Flags(fs *flag.FlagSet) {
	s.offline.Window = 16
	fs.IntVar(&s.offline.Users, "users", 2000, "offline recipients, each with one sender")
	fs.IntVar(&s.offline.Messages, "messages", 1000, "final number of messages per recipient; the first measurement is taken at half this number")
	fs.DurationVar(&s.offline.Rest, "rest", 200*time.Second, "idle time before each measurement, so that the node can unload idle users, write a checkpoint and release free memory")
}

// Validate reports every invalid parameter.
func (s *Waiting) Validate() error {
	f := faults{s.offline.Validate()}
	f.even("messages", s.offline.Messages)
	return f.err()
}

// Run measures once.
func (s *Waiting) Run(ctx context.Context, env *Env) (_ *report.Result, err error) {
	o := &s.offline
	r := env.newResult(s.Name())
	w, err := env.Build(ctx, Sockets, Cohort{Users: 2 * o.Users, Devices: 1, Pattern: OneWay})
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, w.Close()) }()
	if _, err := w.Connect(ctx, 0, Senders); err != nil {
		return nil, err
	}

	half := o.Users * o.Messages / 2
	var sizes [2]sample
	for i := range sizes {
		stored, err := w.store(ctx, 0, half, load.Drive{Window: o.Window, Limit: o.Messages / 2})
		if err != nil {
			return nil, err
		}
		stored.Name = fmt.Sprintf("store to %d", (i+1)*half)
		r.Phases = append(r.Phases, stored)
		if sizes[i], err = s.rest(ctx, w); err != nil {
			return nil, err
		}
	}
	env.vet(&sizes[0], &sizes[1])
	first, second := float64(sizes[0].process.Anonymous), float64(sizes[1].process.Anonymous)
	if first == 0 || second == 0 {
		r.Note("waitingBytesPerMessage is omitted: the server's anonymous memory is unknown")
	} else if grown := growth(r, "waitingBytesPerMessage", second-first); grown >= first {
		r.WaitingBytesPerMessage = grown / float64(half)
		r.Note("waitingFixedBytes is omitted: the memory more than doubled between the two measurements, so its growth is not linear")
	} else if grown > 0 {
		r.WaitingBytesPerMessage, r.WaitingFixedBytes = grown/float64(half), first-grown
	}

	if err := w.measureDrain(ctx, r, 0, 2*half); err != nil {
		return nil, err
	}
	worst(r)
	return r, w.Finish(ctx, r)
}

// rest waits, with a garbage collection on each node in the middle, and then takes a sample.
func (s *Waiting) rest(ctx context.Context, w *World) (sample, error) {
	w.env.timeline.enter(w, "rest", false)
	if err := pass(ctx, s.offline.Rest/2); err != nil {
		return sample{}, err
	}
	if _, err := w.env.weigh(ctx, s.offline.Rest/2); err != nil {
		return sample{}, err
	}
	return w.sample(ctx)
}
