//go:build linux

package crashes

import (
	"math"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/rookery-im/rookery/e2e/internal/harness"
)

// If undelivered webhook events filled the disk, a shard could not even delete the events that it has delivered. The node
// would then stay stuck after the webhook receiver recovered. So the node refuses messages before the disk fills, and
// recovers without an operator.
func TestDeadWebhookReceiverDoesNotFillTheDisk(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	if err := syscall.Mount("tmpfs", dir, "tmpfs", 0, "size=900m"); err != nil {
		t.Fatalf("mount: %v (this test needs root)", err)
	}
	t.Cleanup(func() { // runs after the server's cleanup, which is registered later
		if err := syscall.Unmount(dir, 0); err != nil {
			t.Error(err)
		}
	})
	receiver := harness.NewEventReceiver(t, 0)
	s := harness.NewServerIn(t, filepath.Join(dir, "data"), append(receiver.Flags, "--webhook-events", "message.accepted")...)
	s.Restart()
	token := s.People(1, "alice", "bob")["alice/1"]
	backlogs := newBacklogs(t, s, 20)

	stored := backlogs.untilRefused(t)
	s.AwaitSend(token, "disk_full")
	s.AwaitStatus("undelivered webhook events are accumulating")
	if err := s.Metric("rookery_disk_refusing_messages", 1); err != nil || s.DiskErrors() != 0 {
		t.Errorf("%v, and %v writes have failed", err, s.DiskErrors())
	}

	receiver.Allow(math.MaxInt)
	receiver.AwaitEvents(int(stored))
	s.AwaitSend(token, "order")
	backlogs.check(t)
	harness.Eventually(t, "an erasure pass returns the events' space", func() error {
		return s.Metric(`rookery_store_erasures_total{result="done"}`, 1)
	})
}
