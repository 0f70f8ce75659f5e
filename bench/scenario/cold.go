package scenario

import (
	"context"
	"errors"
	"flag"
	"time"

	"github.com/rookery-im/rookery/bench/load"
	"github.com/rookery-im/rookery/bench/report"
)

// Cold compares direct messages between hibernating users with those between active users.
//
// It waits until every user hibernates and a checkpoint has moved all rows to Badger. Then it sends two
// rounds of one message for each pair of users: the first is cold, the second hot. A cold message activates
// the recipient, and the sender for the receipt. The CPU of a message includes its acks.
//
// --self sets --hibernate-after=15s and checkpoints every second, so that each round pays for its own rows.
// A node that is started by hand needs the same flags, and no other work.
type Cold struct {
	Users int
	Rate  float64
}

// Name of the scenario.
func (*Cold) Name() string { return "cold" }

// Doc of the scenario.
func (*Cold) Doc() string {
	return "one message to each of many hibernating users, then another at the same rate while they are active"
}

// Flags of the scenario.
func (c *Cold) Flags(fs *flag.FlagSet) {
	fs.IntVar(&c.Users, "users", 9000, "recipients, each with one sender; all are connected")
	fs.Float64Var(&c.Rate, "rate", 2000, "messages a second; both rounds must fit into the node's hibernate-after")
}

// Settings keep users active through both rounds. With frequent checkpoints each round pays for its
// own rows; a rare one would fall into only one of them.
func (*Cold) Settings() Settings {
	return Settings{CheckpointEvery: time.Second, ServeFlags: []string{"--hibernate-after=" + HibernateAfter.String()}}
}

// Validate reports every invalid parameter.
func (c *Cold) Validate() error {
	var f faults
	f.check(c.Users >= 1, "users: %d must be greater than 0", c.Users)
	f.rate(c.Rate)
	return f.err()
}

// Run measures once.
func (c *Cold) Run(ctx context.Context, env *Env) (_ *report.Result, err error) {
	r := env.newResult(c.Name())
	n := env.sessionsWithin(r, 2*c.Users) / 2
	w, err := env.Build(ctx, Sockets, Cohort{Users: 2 * n, Devices: 1, Pattern: OneWay})
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, w.Close()) }()
	if _, err := w.Connect(ctx, 0, Everybody); err != nil {
		return nil, err
	}
	// A first message gives every user the rows of a conversation.
	if _, err := w.oneToEach(ctx, 0, n); err != nil {
		return nil, err
	}
	if err := w.cool(ctx); err != nil {
		return nil, err
	}
	for _, name := range []string{"cold", "hot"} {
		p, err := w.round(ctx, roundSpec{name: name, drive: load.Drive{Rate: c.Rate, Limit: 1}, messages: n, online: 1, ackDelay: load.ReceiptWaits * env.AckDelay})
		if err != nil {
			return nil, err
		}
		r.Phases = append(r.Phases, p)
	}
	cold, hot := r.Phases[0], r.Phases[1]
	checkCold(r, cold, n)
	if hot.Activations > hibernated*float64(n) {
		r.Invalidate("hot: %.0f users had hibernated again: raise --rate or the node's hibernate-after", hot.Activations)
	}
	r.ColdCPUMicros, r.HotCPUMicros = cold.ServerCPUPerMillion, hot.ServerCPUPerMillion
	r.ColdExtraMicros = r.ColdCPUMicros - r.HotCPUMicros
	r.SentMs, r.DeliverMs = cold.SentMs, cold.DeliverMs
	if err := w.settle(ctx, "hot", 0, 0); err != nil {
		return nil, err
	}
	return r, w.Finish(ctx, r)
}
