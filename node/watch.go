package node

import (
	"context"
	"crypto/tls"
	"fmt"
	"log/slog"

	"github.com/rookery-im/rookery/cluster/status"
	"github.com/rookery-im/rookery/internal/reread"
	"github.com/rookery-im/rookery/node/settings"
	"github.com/rookery-im/rookery/outbound/signing"
	"github.com/rookery-im/rookery/transport/conns"
)

// fileWatcher reads the node's files again in the background, so that no request, status or stop waits for their mount.
type fileWatcher struct {
	poll     func(look func() error) *reread.Poller
	stop     context.CancelFunc
	log      *slog.Logger
	warnings *status.Checks
}

func newFileWatcher(log *slog.Logger, warnings *status.Checks) fileWatcher {
	ctx, stop := context.WithCancel(context.Background())
	poll := func(look func() error) *reread.Poller { return reread.Poll(ctx, look) }
	return fileWatcher{poll: poll, stop: stop, log: log, warnings: warnings}
}

// watch calls reload every second. The status has a warning while that fails or hangs.
func (w fileWatcher) watch(names string, reload func() (changed bool, err error)) {
	warning := func(err error) *status.Problem {
		if err == nil {
			return nil
		}
		return &status.Problem{
			Kind: "file", Cause: fmt.Sprintf("it cannot reload %s (%v)", names, err),
			Next: "Fix that error before the node restarts. Until then, the node uses the content that it last read.",
		}
	}

	var failing bool
	poller := w.poll(func() error {
		changed, err := reload()
		if changed {
			w.log.Info("reloaded a changed file", "settings", names)
		}
		if err != nil && !failing {
			settings.LogWarning(w.log, *warning(err))
		}
		failing = err != nil
		return err
	})
	w.warnings.Add(func() *status.Problem { return warning(poller.Err()) })
}

// watchCertificate returns the configuration of a server that shows the current certificate of these files.
func (w fileWatcher) watchCertificate(names, cert, key string) (*tls.Config, error) {
	config, reload, err := conns.TLS(cert, key)
	if err == nil {
		w.watch(names, reload)
	}
	return config, err
}

// watchSecrets returns the current secrets of a file with which the node signs requests.
func (w fileWatcher) watchSecrets(setting, path string) (func() signing.Secrets, error) {
	file, err := reread.Open(func() (signing.Secrets, error) { return signing.Read(path) }, path)
	if err != nil {
		return nil, settings.Blame(setting, err)
	}
	w.watch(setting, file.Reload)
	return file.Get, nil
}

// watchServiceFiles tries the files that the first loop reads when a setting changes. The fileProbe then
// knows of a mount that hangs, and does not let the loop wait for it.
func (w fileWatcher) watchServiceFiles(c *settings.Config) {
	for setting := range c.ServiceFiles() {
		if c.FilePath(setting) == "" {
			continue
		}
		if setting == "webhook-secret-file" || setting == "registration-webhook-secret-file" {
			w.poll(func() error { return c.CheckServiceFile(setting) }) // watchSecrets gives the warning
		} else {
			w.watch(setting, func() (bool, error) { return false, c.CheckServiceFile(setting) })
		}
	}
}
