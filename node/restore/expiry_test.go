package restore

import (
	"strings"
	"testing"
	"time"

	"github.com/rookery-im/rookery/cluster/backup"
	"github.com/rookery-im/rookery/internal/domain/feature"
)

// The gap begins where the source's data had stopped ageing, and the operator learns of a long one.
func TestReportExpiry(t *testing.T) {
	const day = 24 * time.Hour
	now := time.Date(2026, 11, 22, 12, 0, 0, 0, time.UTC)
	old := now.Add(-40 * day)
	for name, c := range map[string]struct {
		source backup.Header
		stored uint64
		want   string
	}{
		"last night's backup": {backup.Header{Level: feature.Level9, Started: now.Add(-day / 2)}, 0, ""},
		"an old backup":       {backup.Header{Started: old}, 0, "is 40.0 days old"},
		"an old directory":    {backup.Header{LastRun: old}, 0, "is 40.0 days old"},
		"a backup in a gap":   {backup.Header{Started: now}, uint64(old.UnixMilli()), "is 40.0 days old"},
		"a clock behind":      {backup.Header{Started: now.Add(day)}, 0, "before the start of the backup"},
		"an old level":        {backup.Header{Level: feature.Level8, Started: now}, 0, "does not record its time-to-live"},
	} {
		var out strings.Builder
		reportExpiry(&out, c.source, reached(c.source, c.stored, now), now)
		if got := out.String(); (got == "") != (c.want == "") || !strings.Contains(got, c.want) {
			t.Errorf("%s: %q", name, got)
		}
	}
}
