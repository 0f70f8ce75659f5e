package node

import (
	"errors"
	"testing"
	"time"

	"github.com/rookery-im/rookery/cluster/control"
	"github.com/rookery-im/rookery/cluster/retention"
)

// A start with a smaller quota deletes no history until an operator confirms it.
func TestARestartDeletesNoHistory(t *testing.T) {
	t.Parallel()
	w, dir := &testCluster{t: t}, t.TempDir()
	n := w.start(dir, func(c *Config) { c.History, c.HistoryQuota = time.Hour, 8<<30 })
	w.until(n, "history is off", func(*control.View) bool { return n.history.On() })
	w.end(n)
	w.seed = ""
	n = w.start(dir, nil)
	defer w.end(n)
	w.until(n, "history does not age", func(*control.View) bool { return n.history.Terms().For > 0 })
	for _, confirmed := range []bool{false, true} {
		if _, err := n.history.SetQuota(t.Context(), "2147483648", confirmed); errors.Is(err, retention.ErrUnconfirmed) == confirmed {
			t.Fatalf("confirmed %v: %v", confirmed, err)
		}
		if quota := n.live.Load().Users.HistoryBytes; (quota < 8<<30) != confirmed {
			t.Errorf("confirmed %v: quota %d", confirmed, quota)
		}
	}
}
