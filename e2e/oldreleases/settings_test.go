//go:build linux

package oldreleases

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/rookery-im/rookery/e2e/internal/harness"
)

// An upgrade keeps each node's settings, except where a default has changed. Only the first node is given flags here.
// Releases 0.5 and 0.6 propagated those settings to the second node. Release 0.4 did not, so that node uses the defaults.
func TestAnUpgradeKeepsTheSettings(t *testing.T) {
	t.Parallel()
	for name, want := range map[string]struct{ registration, source, timeToLive string }{
		"0.4": {"invite", "default", "30d"}, "0.5": {"closed", "cluster", "7d"}, "0.6": {"closed", "cluster", "7d"},
	} {
		t.Run(name, func(t *testing.T) {
			c := &harness.Cluster{T: t, Begin: harness.Running(harness.Release(name).Server(t)), DefaultRegistration: true}
			first := c.Add("--shards=2", "--registration=closed", "--time-to-live=7d")
			second := c.Add()
			c.RestartAllAs(harness.Binary())
			expectKept := func() {
				t.Helper()
				second.ExpectSetting("registration", want.registration, want.source)
				for _, s := range slices.Concat(first.ServiceSettings(), second.ServiceSettings()) {
					if s.Name == "time-to-live" && s.Value != want.timeToLive {
						t.Errorf("%+v, want %s", s, want.timeToLive)
					}
				}
			}

			expectKept()
			first.AwaitStatus("the upgrade is not finalized")
			first.ExpectUpgradeStatus("Every node supports")
			second.Ctl("upgrade", "finalize")
			harness.Eventually(t, "the warning has ended", func() error {
				if status := first.CtlOutput("status"); strings.Contains(status, "not finalized") {
					return errors.New(status)
				}
				return nil
			})
			first.Set("directory", "true")
			expectKept()
		})
	}
}
