//go:build linux

package oldreleases

import (
	"fmt"
	"os/exec"
	"strings"
	"testing"

	"github.com/rookery-im/rookery/e2e/internal/harness"
)

// Release 0.3 does not record each node's key. After an upgrade from 0.3, the cluster must still refuse a removed data
// node, even if the node was removed before the upgrade.
func TestUpgradedClusterShutsOutARemovedDataNode(t *testing.T) {
	t.Parallel()
	old := harness.Running(harness.Release("0.3").Server(t))
	first, _ := harness.FirstOfTokenCluster(t)
	first.Begin = old
	first.Restart()
	token := first.CtlOutput("join-token")
	second, removed := harness.Joiner(t, token), harness.Joiner(t, token)
	for _, s := range []*harness.Server{second, removed} {
		s.Begin = old
		s.Restart()
	}
	first.CtlOutput("node", "remove", "3", "--yes", "--wait=1m")

	first.Stop()
	second.Stop()
	impostor := harness.WithFolderOf(t, removed, second, second)
	for _, s := range []*harness.Server{first, second} {
		s.Begin = (*exec.Cmd).Start
		s.Start()
	}
	first.WaitReady()
	second.WaitReady()
	harness.Eventually(t, "every key is recorded", func() error {
		if text := first.CtlOutput("status"); strings.Contains(text, "knows no key") {
			return fmt.Errorf("%s", text)
		}
		return nil
	})

	harness.WithFolderOf(t, removed, second, nil).ExpectShutOut()
	harness.Joiner(t, token).Restart() // a token from before the upgrade
	impostor.ExpectShutOut()
}
