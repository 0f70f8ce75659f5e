package node

import (
	"errors"
	"fmt"
	"maps"
	"net/http"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"

	"github.com/rookery-im/rookery/cluster/media"
	"github.com/rookery-im/rookery/cluster/status"
	"github.com/rookery-im/rookery/internal/service"
)

// A node learns the service's settings only when it joins, and they can change while it runs.
// So each part that is built from them is built again when they change.

// servicePart is one such part.
type servicePart struct {
	// settings are the names of its settings, or their beginnings.
	settings []string
	// build replaces the part. It calls no other service. If it fails, the part must not work less safely.
	build func(*liveConfig) error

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
		if err := p.follow(c); err != nil && !p.inherits(c) && len(c.unusable) == 0 {
			return err
		}
	}
	return n.probeDestinations(c)
}

// probeDestinations refuses a wrong bucket or directory in the node's own settings. A restart does not
// try them, because messages do not need them. The status reports those that fail.
func (n *Node) probeDestinations(c *liveConfig) error {
	var errs []error
	if bucket := n.bucket.Load(); !n.isRestart && bucket != nil && n.cfg.Media.S3.URL != "" && c.applied["media-store"] == "" {
		errs = append(errs, ifRefused(c.probeBucket(bucket)))
	}
	if plan := n.schedule.plan; plan != nil && n.cfg.Backup.To != "" && c.applied["backup-to"] == "" {
		if errs = append(errs, c.checkBackupPlace(plan)); !n.isRestart {
			errs = append(errs, ifRefused(probeBackups(plan)))
		}
	}
	return errors.Join(errs...)
}

// ifRefused returns the error of a destination that refuses the settings, and nil for one that is down or full.
func ifRefused(err error) error {
	if errors.Is(err, media.ErrRefused) || errors.Is(err, os.ErrPermission) || errors.Is(err, syscall.ENOTDIR) {
		return err
	}
	return nil
}

func (p *servicePart) uses(name string) bool {
	return slices.ContainsFunc(p.settings, func(prefix string) bool { return strings.HasPrefix(name, prefix) })
}

func (p *servicePart) inherits(c *liveConfig) bool {
	return slices.ContainsFunc(slices.Collect(maps.Keys(c.fromCluster())), p.uses)
}

// follow builds the part if its settings have changed.
func (p *servicePart) follow(c *liveConfig) error {
	values := maps.Clone(c.inForce)
	maps.DeleteFunc(values, func(name, _ string) bool { return !p.uses(name) })
	if p.builtFrom != nil && maps.Equal(values, p.builtFrom) {
		return nil
	}

	if p.builtFrom != nil {
		c = c.withoutPipes()
	}
	err := p.build(c)
	p.builtFrom = values
	p.err.Store(&err)
	return err
}

// withoutPipes makes the files that are pipes, or that hang, read as empty. Opening one could stop the loop for good.
func (c *liveConfig) withoutPipes() *liveConfig {
	safe := *c
	for _, path := range safe.serviceFiles() {
		if *path == "" {
			continue
		}
		if err := c.files.tryOpen(*path); errors.Is(err, errPipe) || errors.Is(err, errHangs) {
			*path = os.DevNull
		}
	}
	return &safe
}

func (all serviceParts) follow(c *liveConfig) {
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
				Next: "Restart it with what the setting needs.",
			})
		}
	}
	return found
}

// replaceable is a handler that a part replaces.
type replaceable struct{ atomic.Pointer[http.Handler] }

func (h *replaceable) set(next http.Handler) { h.Store(&next) }

func (h *replaceable) ServeHTTP(w http.ResponseWriter, r *http.Request) { (*h.Load()).ServeHTTP(w, r) }
