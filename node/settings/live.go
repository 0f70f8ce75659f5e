package settings

import (
	"cmp"
	"context"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/rookery-im/rookery/cluster/control"
	"github.com/rookery-im/rookery/cluster/status"
	controlpb "github.com/rookery-im/rookery/proto/rookery/control/v1"
)

// settingsHold is how long after its start a node holds requests until it has the cluster's current
// settings. Shards work without the meta group, so it then serves with the settings that it saved.
// Only registration waits for longer.
const settingsHold = 5 * time.Second

// Live is the configuration in force: the node's own, with the cluster's settings over it. Any goroutine
// may call Load and Hold. The first loop calls the rest, or Start before that runs.
type Live struct {
	atomic.Pointer[InForce]
	own       *Config
	self      control.Member // as it describes itself
	BackupKey string         // names the key of scheduled backups; empty without a schedule
	Confirmed chan struct{}  // closed once no change from before this start can be missing
	holdUntil time.Time
	level     atomic.Pointer[slog.Level] // nil unless the cluster sets one

	clusterSecret []byte // as it was at the start
}

// Open takes the node's own configuration, and its description of itself. Replace must follow.
func (v *Live) Open(own *Config, self control.Member) {
	v.own, v.self, v.Confirmed, v.clusterSecret = own, self, make(chan struct{}), own.clusterSecret()
}

// StartHold begins the time of settingsHold.
func (v *Live) StartHold() { v.holdUntil = time.Now().Add(settingsHold) }

// Confirm notes that no change from before this start can be missing. Call it once.
func (v *Live) Confirm() { close(v.Confirmed) }

// Logger returns a logger that obeys the cluster's log-level.
func (v *Live) Logger(log *slog.Logger) *slog.Logger {
	return slog.New(leveled{log.Handler(), &v.level})
}

// Outdated reports whether a view has other settings or statements than those in force.
func (v *Live) Outdated(view *control.View) bool {
	c := v.Load()
	return !c.HasView || view.Settings().GetVersion() != c.Stored.GetVersion() ||
		!maps.Equal(view.Inheritance(v.self, view.Settings()), c.inherited) || view.AgreedHistory(v.self, v.own.History) != c.AgreedHistory
}

// configuration returns the configuration that would be in force with the view and the stored settings. The view may be nil.
func (v *Live) configuration(view *control.View, stored *controlpb.Settings) *InForce {
	row, _ := view.Node(v.self.Node)
	return overlay(*v.own, sources{
		Stated: v.self.Stated, inherited: view.Inheritance(v.self, stored), Stored: stored, HasView: view != nil, number: row.Number,
		AgreedHistory: view.AgreedHistory(v.self, v.own.History),
	})
}

// Replace makes a view's settings and statements the configuration in force. The view may be nil.
func (v *Live) Replace(view *control.View) (was, c *InForce) {
	c = v.configuration(view, view.Settings())
	values := c.FromCluster()
	if c.Settings != nil {
		c.shared = c.Settings.SharedWith(values)
	} else {
		c.shared = maps.Clone(c.Place.SharedSettings)
		maps.DeleteFunc(c.shared, func(name, _ string) bool { return values[name] != "" })
	}
	c.warnings = c.settingWarnings(v.own)
	was = cmp.Or(v.Swap(c), &InForce{Config: *v.own})

	log := v.own.Log
	if !maps.Equal(values, was.FromCluster()) { // the stored times change each hour
		log.Info("using the cluster's settings", "version", c.Stored.GetVersion(), "settings", c.describeApplied())
	}
	v.logNewWarnings(was, c)
	if c.Applied["log-level"] != "" {
		v.level.Store(&c.LogLevel)
	} else {
		v.level.Store(nil)
	}
	if len(c.Lacks) > 0 && !slices.Equal(c.Lacks, was.Lacks) {
		log.Error("this node lacks files that the service needs; restart it with them", "settings", c.Lacks.String())
	}
	for name, problem := range c.problems {
		log.Error("cannot apply a setting of the cluster", "setting", name, "why", problem)
	}
	return was, c
}

func (v *Live) IsConfirmed() bool {
	select {
	case <-v.Confirmed:
		return true
	default:
		return false
	}
}

// Hold waits until the node may serve: see settingsHold.
func (v *Live) Hold(ctx context.Context) {
	if v.IsConfirmed() {
		return
	}
	select {
	case <-v.Confirmed:
	case <-time.After(time.Until(v.holdUntil)):
	case <-ctx.Done():
	}
}

// Known reports whether shards may run actors. With the saved settings alone, they could accept
// messages without the history that was turned on meanwhile.
func (v *Live) Known() bool {
	return v.IsConfirmed() || v.Load().HasView && !time.Now().Before(v.holdUntil)
}

// Shared implements agent.Settings.
func (v *Live) Shared() map[string]string {
	shared := map[string]string{}
	maps.Copy(shared, v.Load().shared)
	if key := v.BackupKey; key != "" {
		shared["backup-key-file"] = key // whichever node makes a backup, the operator's copy must open it
	}
	if c := v.Load(); c.Place.isDataNode() { // a node without it cannot take over the schedule
		shared["backup-to"] = map[bool]string{true: "set"}[c.Backup.To != ""]
	}
	return shared
}

func (v *Live) Problem() *status.Problem {
	byName := v.Load().problems
	problems := slices.Compact(slices.Sorted(maps.Values(byName)))
	if len(problems) == 0 {
		return nil
	}
	return &status.Problem{
		Kind: "setting", Cause: "it cannot apply a setting of the cluster (" + strings.Join(problems, "; ") + ")",
		Next: "Restart the node with the files or settings that this setting requires, or run `rookery ctl setting unset " + slices.Min(slices.Collect(maps.Keys(byName))) + "`.",
	}
}

// leveled is a log handler whose minimum level the cluster can replace.
type leveled struct {
	slog.Handler
	level *atomic.Pointer[slog.Level]
}

func (h leveled) Enabled(ctx context.Context, l slog.Level) bool {
	if least := h.level.Load(); least != nil {
		return l >= *least
	}
	return h.Handler.Enabled(ctx, l)
}

func (h leveled) WithAttrs(a []slog.Attr) slog.Handler {
	return leveled{h.Handler.WithAttrs(a), h.level}
}
func (h leveled) WithGroup(name string) slog.Handler {
	return leveled{h.Handler.WithGroup(name), h.level}
}
