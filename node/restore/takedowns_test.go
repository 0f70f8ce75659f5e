package restore

import (
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/rookery-im/rookery/actors/actor"
	"github.com/rookery-im/rookery/cluster/backup"
	"github.com/rookery-im/rookery/internal/takedown"
)

// What an operator tries on a test copy must not remove files from production's backups, earlier or later.
func TestACopysTakedownsAreIgnored(t *testing.T) {
	source := backup.Header{Cluster: "production", Started: time.Date(2026, 3, 1, 0, 0, 0, 0, time.UTC)}
	list := func(cluster string, restored time.Duration) takedown.List {
		era, _ := actor.EraAt(source.Started.Add(restored))
		return takedown.List{Cluster: cluster, Era: uint32(era), Marks: takedown.Marks{cluster: takedown.Always}}
	}
	own := list("production", -time.Hour)
	own.AsOf = source.Started.Add(time.Hour)
	all := Takedowns{
		Found: backup.Found{Lists: []takedown.List{
			own, list("copy", -time.Minute), list("later copy", time.Minute),
			list("successor", time.Hour-time.Second), // whose clock is a little behind
		}},
		given: []takedown.List{list("given", -time.Minute)},
	}
	if got := slices.Sorted(maps.Keys(all.marks(source))); !slices.Equal(got, []string{"given", "production", "successor"}) {
		t.Errorf("the lists of %v apply", got)
	}
}
