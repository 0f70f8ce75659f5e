package node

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

// live is the configuration in force: the node's own, with the cluster's settings over it. Any goroutine
// may call Load and hold. The first loop calls the rest, or Start before that runs.
type live struct {
	atomic.Pointer[liveConfig]
	own       *Config
	self      control.Member // as it describes itself
	backupKey string         // names the key of scheduled backups; empty without a schedule
	confirmed chan struct{}  // closed once no change from before this start can be missing
	holdUntil time.Time
	level     atomic.Pointer[slog.Level] // nil unless the cluster sets one

	clusterSecret []byte // as it was at the start
}

// HasIssuer reports whether an identity provider manages the accounts, by the node's settings or the cluster's.
func (n *Node) HasIssuer() bool { return n.live.Load().Issuer.Name != "" }

// Registration returns the mode in force, which the cluster may have set.
func (n *Node) Registration() string { return n.live.Load().RegistrationMode() }

// outdated reports whether a view has other settings or statements than those in force.
func (v *live) outdated(view *control.View) bool {
	c := v.Load()
	return !c.hasView || view.Settings().GetVersion() != c.stored.GetVersion() ||
		!maps.Equal(view.Inheritance(v.self, view.Settings()), c.inherited) || view.AgreedHistory(v.self, v.own.History) != c.agreedHistory
}

// configuration returns the one that a view with these settings gives. The view may be nil.
func (v *live) configuration(view *control.View, stored *controlpb.Settings) *liveConfig {
	row, _ := view.Node(v.self.Node)
	return overlay(*v.own, sources{
		stated: v.self.Stated, inherited: view.Inheritance(v.self, stored), stored: stored, hasView: view != nil, number: row.Number,
		agreedHistory: view.AgreedHistory(v.self, v.own.History),
	})
}

// replace makes a view's settings and statements the configuration in force. The view may be nil.
func (v *live) replace(view *control.View) (was, c *liveConfig) {
	c = v.configuration(view, view.Settings())
	values := c.fromCluster()
	if c.Settings != nil {
		c.shared = c.Settings.SharedWith(values)
	} else {
		c.shared = maps.Clone(c.Place.SharedSettings)
		maps.DeleteFunc(c.shared, func(name, _ string) bool { return values[name] != "" })
	}
	c.warnings = c.settingWarnings(v.own)
	was = cmp.Or(v.Swap(c), &liveConfig{Config: *v.own})

	log := v.own.Log
	if !maps.Equal(values, was.fromCluster()) { // the stored times change each hour
		log.Info("using the cluster's settings", "version", c.stored.GetVersion(), "settings", c.describeApplied())
	}
	v.logNewWarnings(was, c)
	if c.applied["log-level"] != "" {
		v.level.Store(&c.logLevel)
	} else {
		v.level.Store(nil)
	}
	if len(c.lacks) > 0 && !slices.Equal(c.lacks, was.lacks) {
		log.Error("this node lacks files that the service needs; restart it with them", "settings", c.lacks.String())
	}
	for name, problem := range c.problems {
		log.Error("cannot apply a setting of the cluster", "setting", name, "why", problem)
	}
	return was, c
}

func (v *live) isConfirmed() bool {
	select {
	case <-v.confirmed:
		return true
	default:
		return false
	}
}

// hold waits until the node may serve: see settingsHold.
func (v *live) hold(ctx context.Context) {
	if v.isConfirmed() {
		return
	}
	select {
	case <-v.confirmed:
	case <-time.After(time.Until(v.holdUntil)):
	case <-ctx.Done():
	}
}

// known reports whether shards may run actors. With the saved settings alone, they could accept
// messages without the history that was turned on meanwhile.
func (v *live) known() bool {
	return v.isConfirmed() || v.Load().hasView && !time.Now().Before(v.holdUntil)
}

// Shared implements agent.Settings.
func (v *live) Shared() map[string]string {
	shared := map[string]string{}
	maps.Copy(shared, v.Load().shared)
	if key := v.backupKey; key != "" {
		shared["backup-key-file"] = key // whichever node makes a backup, the operator's copy must open it
	}
	if c := v.Load(); c.Place.isDataNode() { // a node without it cannot take over the schedule
		shared["backup-to"] = map[bool]string{true: "set"}[c.Backup.To != ""]
	}
	return shared
}

func (v *live) problem() *status.Problem {
	byName := v.Load().problems
	problems := slices.Compact(slices.Sorted(maps.Values(byName)))
	if len(problems) == 0 {
		return nil
	}
	return &status.Problem{
		Kind: "setting", Cause: "it cannot apply a setting of the cluster (" + strings.Join(problems, "; ") + ")",
		Next: "Restart it with what the setting needs, or run `rookery ctl setting unset " + slices.Min(slices.Collect(maps.Keys(byName))) + "`.",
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
