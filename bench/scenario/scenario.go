package scenario

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"time"

	"github.com/rookery-im/rookery/bench/report"
	"github.com/rookery-im/rookery/bench/target"
)

// Scenario is one thing that is measured. Its parameters are its fields, which
// have their published defaults once Flags was called.
type Scenario interface {
	Name() string
	// Doc is one line.
	Doc() string
	// Flags adds the parameters.
	Flags(fs *flag.FlagSet)
	// Validate reports every invalid parameter, before anything is started.
	Validate() error
	// Run measures once. Lost messages and invalid measurements are reported in the result. After
	// an error, Env.Run keeps what the result of Env.newResult has by then.
	Run(ctx context.Context, env *Env) (*report.Result, error)
}

// DataPreparer is a scenario whose node starts with a copy of a data directory.
type DataPreparer interface {
	PrepareData(ctx context.Context, cfg target.SelfConfig, progress io.Writer) (dir string, err error)
}

// NeedsLimits reports whether the scenario needs a node with the limits that it has by default.
func NeedsLimits(s Scenario) bool {
	u, ok := s.(interface{ NeedsLimits() bool })
	return ok && u.NeedsLimits()
}

// Settings are what a scenario needs of a node that the bench starts. The user's flags override them.
type Settings struct {
	CheckpointEvery time.Duration // 0 keeps the node's default
	ServeFlags      []string
	// OwnNode implies --self.
	OwnNode bool
	// OwnCluster implies --self, and lets the scenario add gateways.
	OwnCluster bool
	// TLS is the default of --tls.
	TLS bool
	// Simulated is how many clients connect with simulated sockets.
	Simulated int
}

// checkpointEvery is shorter than a node's default, so that a run spans several checkpoints.
const checkpointEvery = 12 * time.Second

// SettingsOf returns the settings that s needs.
func SettingsOf(s Scenario) Settings {
	if u, ok := s.(interface{ Settings() Settings }); ok {
		return u.Settings()
	}
	return Settings{CheckpointEvery: checkpointEvery}
}

// Main is how many of All the short help lists: those that most users need.
const Main = 5

// All scenarios, each new, in the order they are listed.
func All() []Scenario {
	return []Scenario{
		&Quick{}, &Peak{}, &Phones{}, &Idle{}, &Storm{},
		&Pairs{}, &Million{}, &Browsers{}, &Groups{}, &Offline{}, &Waiting{}, &Recover{}, &Join{},
	}
}

// Find a scenario by its name.
func Find(name string) (Scenario, bool) {
	for _, s := range All() {
		if s.Name() == name {
			return s, true
		}
	}
	return nil, false
}

// faults collects parameter errors.
type faults []error

func (f *faults) check(ok bool, format string, args ...any) {
	if !ok {
		*f = append(*f, fmt.Errorf(format, args...))
	}
}

func (f *faults) even(name string, n int) {
	f.check(n >= 2 && n%2 == 0, "%s: %d must be a positive even number", name, n)
}

const rateMax = 1e8

func (f *faults) rate(rate float64) {
	f.check(rate > 0 && rate <= rateMax, "rate: %g must be greater than 0, and at most %g", rate, rateMax)
}

func (f *faults) durations(during, warm time.Duration) {
	f.check(during > 0 && warm >= 0, "during (%v) must be positive and warm (%v) must not be negative", during, warm)
}

func (f faults) err() error { return errors.Join(f...) }
