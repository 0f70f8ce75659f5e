package scenario

import (
	"context"
	"flag"

	"github.com/rookery-im/rookery/bench/load"
	"github.com/rookery-im/rookery/bench/report"
)

// preloaded is a node that stores messages for offline users while other users send in pairs.
type preloaded struct {
	Messages int
	Away     int
	Users    int
	Rate     float64
}

// The cohorts of a preloaded node.
const (
	talking = iota
	storing
)

func (l *preloaded) flags(fs *flag.FlagSet, messages int) {
	fs.IntVar(&l.Messages, "messages", messages, "messages to queue before the measurement")
	fs.IntVar(&l.Away, "away", 2000, "offline recipients of the queued messages, each with one sender")
	fs.IntVar(&l.Users, "users", 2000, "users who send in pairs during the measurement")
	fs.Float64Var(&l.Rate, "rate", 3000, "combined send rate of all --users, in messages per second; the rate is fixed (open loop)")
}

func (l *preloaded) check(f *faults) {
	f.check(l.Away >= 1, "away: %d must be greater than 0", l.Away)
	f.even("users", l.Users)
	f.rate(l.Rate)
	if l.Away >= 1 {
		f.check(l.each() >= 1 && l.each() <= 5000, "messages, away: %d messages per recipient must be between 1 and 5000 (the mailbox quota per sender)", l.each())
	}
}

func (l *preloaded) each() int { return l.Messages / l.Away }

func (l *preloaded) build(ctx context.Context, env *Env) (*World, error) {
	return env.Build(ctx, Sockets, Cohort{Users: l.Users, Devices: 1, Pattern: Both}, Cohort{Users: 2 * l.Away, Devices: 1, Pattern: OneWay})
}

// fill stores the messages, and has the pairs connect.
func (l *preloaded) fill(ctx context.Context, w *World, r *report.Result) (stored report.Phase, err error) {
	if _, err := w.Connect(ctx, storing, Senders); err != nil {
		return stored, err
	}
	if stored, err = w.store(ctx, storing, l.each()*l.Away, load.Drive{Window: 16, Limit: l.each()}); err != nil {
		return stored, err
	}
	r.Phases, r.StoreRate = append(r.Phases, stored), stored.Rate
	if err := w.Cut(ctx, storing, Senders); err != nil {
		return stored, err
	}
	_, err = w.Connect(ctx, talking, Everybody)
	return stored, err
}

// empty connects the offline users and waits until all messages are accounted for.
func (l *preloaded) empty(ctx context.Context, w *World, r *report.Result) error {
	// The senders must be connected to get their receipts.
	if err := w.begin(ctx, storing, Senders); err != nil {
		return err
	}
	return w.measureDrain(ctx, r, storing, l.each()*l.Away)
}
