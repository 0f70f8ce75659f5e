package restore

import (
	"fmt"
	"io"
	"time"

	"github.com/rookery-im/rookery/cluster/backup"
	"github.com/rookery-im/rookery/cluster/clock"
	"github.com/rookery-im/rookery/internal/domain/feature"
)

// reached returns the time up to which the source's data has aged. What follows is a gap in time.
// stored is the source's stored time, or 0. It is far behind if the source was in a gap itself.
func reached(source backup.Header, stored uint64, now time.Time) time.Time {
	for _, ended := range []time.Time{source.Started, source.LastRun} {
		if !ended.IsZero() && ended.Before(now) {
			now = ended
		}
	}
	if (clock.Paced{Stored: stored}).Behind(uint64(now.UnixMilli())) > 0 {
		return time.UnixMilli(int64(stored))
	}
	return now
}

// lag returns how many milliseconds of a gap do not count at once.
func lag(from, to time.Time) uint64 {
	return clock.Paced{Stored: uint64(from.UnixMilli())}.Lag(uint64(to.UnixMilli()))
}

// reportExpiry tells the operator of a long gap, of a clock that is behind, and of an unknown time-to-live.
func reportExpiry(out io.Writer, source backup.Header, aged, now time.Time) {
	const advice = "If the clock is wrong, correct it and restore again before any client connects."
	shown := now.UTC().Format(time.RFC3339)
	switch age := now.Sub(aged); {
	case lag(aged, now) > 0:
		fmt.Fprintf(out, "WARNING: by this machine's clock (%s), the data is %.1f days old. Queued messages and inactive devices were kept. "+
			"They expire gradually, or immediately after `rookery ctl clock accept`. %s\n", shown, age.Hours()/24, advice)
	case source.Started.Sub(now) > clock.Tolerance:
		fmt.Fprintf(out, "WARNING: this machine's clock (%s) is before the start of the backup. %s\n", shown, advice)
	}

	if source.Level < feature.Level9 {
		fmt.Fprintln(out, "WARNING: the data is from before feature level 9, and does not record its time-to-live. "+
			"If the old cluster had a longer one than the default, set it on the new node before the first start.")
	}
}
