//go:build linux

package crashes

import (
	"fmt"
	"os"
	"slices"

	"github.com/rookery-im/rookery/e2e/internal/harness"
	"github.com/rookery-im/rookery/e2e/internal/traffic"
)

// sometimesErase makes the server's next run erase constantly, in one round of 30. With
// E2E_ERASE set, every run does.
func sometimesErase(d *traffic.Director, round int) {
	if round%30 == 9 || os.Getenv("E2E_ERASE") != "" {
		d.Server.Extra = append(d.Server.Extra, "--erase-within", "1s")
	}
}

// awaitErasure waits for a random step of an erasure, if this run erases. Most runs are
// otherwise too short to get beyond the first.
func awaitErasure(d *traffic.Director, erasing bool) {
	d.T.Helper()
	if !erasing {
		return
	}
	step := []struct {
		metric string
		least  float64
	}{
		{"rookery_raftlog_segments", 2},
		{"rookery_store_table_bytes", 1}, // on a new store, the purge flushes the first table
		{traffic.ErasuresDone, 1},
	}[d.RNG.IntN(3)]
	harness.Within(d.T, 6*harness.WaitTimeout, "an erasure", func() error {
		if n, err := d.Server.Measure(traffic.ErasuresDone); err != nil || n > 0 {
			return err
		}
		n, err := d.Server.Measure(step.metric)
		if err == nil && n < step.least {
			err = fmt.Errorf("%s is %v", step.metric, n)
		}
		return err
	})
}

func erases(d *traffic.Director) bool { return slices.Contains(d.Server.Extra, "--erase-within") }
