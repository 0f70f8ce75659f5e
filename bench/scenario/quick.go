package scenario

import (
	"context"
	"flag"

	"github.com/rookery-im/rookery/bench/report"
)

// Quick is a small Peak on a node of its own.
type Quick struct{ Peak }

// Name of the scenario.
func (*Quick) Name() string { return "quick" }

// Doc of the scenario.
func (*Quick) Doc() string {
	return "a small version of the peak scenario on a temporary node; takes about a minute"
}

// Flags are those of Peak, with other defaults.
func (q *Quick) Flags(fs *flag.FlagSet) {
	q.Peak.Flags(fs)
	for name, value := range map[string]string{"users": "1000", "accounts": "10000", "rate": "100", "during": "40s", "costs": "false"} {
		f := fs.Lookup(name)
		f.DefValue = value
		_ = f.Value.Set(value) // a test checks these constants
	}
}

// Settings are those of Peak, and imply --self.
func (q *Quick) Settings() Settings {
	s := q.Peak.Settings()
	s.OwnNode = true
	return s
}

// Run measures once.
func (q *Quick) Run(ctx context.Context, env *Env) (*report.Result, error) {
	return q.phones.run(ctx, env, q.Name())
}
