package node

import (
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"

	"github.com/rookery-im/rookery/cluster/control/service"
	"github.com/rookery-im/rookery/cluster/status"
	"github.com/rookery-im/rookery/node/settings"
)

// A node learns the service's settings only when it joins, and they can change while it runs.
// So each part that is built from them is built again when they change.

// servicePart is one such part.
type servicePart struct {
	// settings are the names of its settings, or their beginnings.
	settings []string
	// build replaces the part. It calls no other service. If it fails, the part must not work less safely.
	build func(*settings.InForce) error

	builtFrom service.Values
	err       atomic.Pointer[error]
}

// serviceParts belong to Start, and then to the first loop.
type serviceParts []*servicePart

// openServiceParts builds the parts for the first time. A fault in the node's own settings ends its start.
func (n *Node) openServiceParts() error {
	n.parts = serviceParts{
		{settings: []string{"issuer", "token-life"}, build: n.auth.buildTokens},
		{settings: []string{"registration-webhook"}, build: n.auth.buildRegistrar},
		{settings: []string{"before-send-"}, build: n.buildHook},
		{settings: []string{"push-a", "push-contact", "push-fcm-"}, build: n.buildPush},
		{settings: []string{"media-store", "media-s3-"}, build: n.bucket.build},
		{settings: []string{"backup-to", "backup-key-file", "backup-s3-", "media-store", "media-s3-"}, build: n.schedule.build},
		{settings: []string{"ice-servers", "turn-"}, build: n.site.buildICE},
		{settings: []string{"web-app", "issuer", "directory", "media-public-url"}, build: n.site.buildApp},
		{settings: []string{"cors-origin"}, build: n.site.buildCORS},
	}
	n.checks.AddList(n.parts.problems)

	c := n.live.Load()
	for _, p := range n.parts {
		if err := p.follow(c); err != nil && !p.inherits(c) && !c.LacksOwnFile() {
			return err
		}
	}
	return n.probeDestinations(c)
}

// probeDestinations refuses a wrong bucket or directory in the node's own settings. A restart does not
// try them, because messages do not need them. The status reports those that fail.
func (n *Node) probeDestinations(c *settings.InForce) error {
	var errs []error
	if bucket := n.bucket.Load(); !n.isRestart && bucket != nil && n.cfg.Media.S3.URL != "" && c.Applied["media-store"] == "" {
		errs = append(errs, settings.IfRefused(c.ProbeBucket(bucket)))
	}
	if plan := n.schedule.plan; plan != nil && n.cfg.Backup.To != "" && c.Applied["backup-to"] == "" {
		if errs = append(errs, c.CheckBackupPlace(plan)); !n.isRestart {
			errs = append(errs, settings.IfRefused(settings.ProbeBackups(plan)))
		}
	}
	return errors.Join(errs...)
}

func (p *servicePart) uses(name string) bool {
	return slices.ContainsFunc(p.settings, func(prefix string) bool { return strings.HasPrefix(name, prefix) })
}

func (p *servicePart) inherits(c *settings.InForce) bool {
	return slices.ContainsFunc(slices.Collect(maps.Keys(c.FromCluster())), p.uses)
}

// follow builds the part if its settings have changed.
func (p *servicePart) follow(c *settings.InForce) error {
	values := maps.Clone(c.Values)
	maps.DeleteFunc(values, func(name, _ string) bool { return !p.uses(name) })
	if p.builtFrom != nil && maps.Equal(values, p.builtFrom) {
		return nil
	}

	if p.builtFrom != nil {
		c = c.WithoutPipes()
	}
	err := p.build(c)
	p.builtFrom = values
	p.err.Store(&err)
	return err
}

func (all serviceParts) follow(c *settings.InForce) {
	for _, p := range all {
		if err := p.follow(c); err != nil {
			c.Log.Error("cannot apply a setting of the cluster", "why", err)
		}
	}
}

func (all serviceParts) problems() (found []status.Problem) {
	for _, p := range all {
		if err := *p.err.Load(); err != nil {
			found = append(found, status.Problem{
				Kind: "setting", Cause: fmt.Sprintf("it cannot apply a setting of the cluster (%v)", err),
				Next: "Restart it with the configuration that the setting requires.",
			})
		}
	}
	return found
}

// replaceable is a handler that a part replaces.
type replaceable struct{ atomic.Pointer[http.Handler] }

func (h *replaceable) set(next http.Handler) { h.Store(&next) }

func (h *replaceable) ServeHTTP(w http.ResponseWriter, r *http.Request) { (*h.Load()).ServeHTTP(w, r) }
