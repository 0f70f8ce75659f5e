//go:build linux

package upgrade

import (
	"testing"

	"github.com/rookery-im/rookery/e2e/internal/harness"
)

// An operator takes a backup before finalize. It restores, and the nodes can still be rolled back.
func TestBackupBeforeFinalize(t *testing.T) {
	t.Parallel()
	old := harness.Running(harness.LastRelease(t).Server(t))
	first := (&harness.Cluster{T: t, Begin: old}).Add("--shards", "4")
	token, id := harness.SendToBob(first, first.People(1, "alice", "bob"))
	first.Stop()
	first.Begin = harness.Running(harness.Binary())
	first.Restart()
	saved := t.TempDir()
	first.Ctl("backup", "--to", saved)
	first.Stop()
	first.Begin = old
	first.Restart()
	harness.ExpectWaiting(t, token, id, saved)
}
