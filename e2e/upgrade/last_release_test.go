//go:build linux

package upgrade

import (
	"testing"

	"github.com/rookery-im/rookery/e2e/internal/harness"
	"github.com/rookery-im/rookery/e2e/internal/traffic"
)

// An operator upgrades three nodes of the last release one by one, rolls all of them back, upgrades
// them again and finalizes. Meanwhile clients use every feature that the release has, and lose nothing.
func TestUpgradeFromLastRelease(t *testing.T) {
	u := traffic.StartUpgrade(t, harness.LastRelease(t))
	stop := u.Action()
	u.RollForthAndBack()
	u.Finalize(stop)
}
