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

// What an operator tries on a test copy must not remove files from production's later backups.
func TestACopysTakedownsAreIgnored(t *testing.T) {
	source := backup.Header{Cluster: "production", Started: time.Date(2027, 3, 1, 0, 0, 0, 0, time.UTC)}
	list := func(cluster string, restored time.Duration) takedown.List {
		era, _ := actor.EraAt(source.Started.Add(restored))
		return takedown.List{Cluster: cluster, Era: uint32(era), Marks: takedown.Marks{cluster: takedown.Always}}
	}
	all := Takedowns{
		Found: []takedown.List{list("production", -time.Hour), list("copy", -time.Minute), list("successor", time.Minute)},
		given: []takedown.List{list("given", -time.Minute)},
	}
	if got := slices.Sorted(maps.Keys(all.marks(source))); !slices.Equal(got, []string{"given", "production", "successor"}) {
		t.Errorf("the lists of %v apply", got)
	}
}
