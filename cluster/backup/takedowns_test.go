package backup

import (
	"context"
	"maps"
	"testing"
	"time"

	"github.com/rookery-im/rookery/internal/ident"
	"github.com/rookery-im/rookery/internal/takedown"
)

func (c *fakeCluster) ReadTakedowns(context.Context, *takedown.List, uint64) (uint64, error) {
	return 0, nil
}

// A writer that knows less than the stored list takes nothing from it.
func TestListNeverShrinks(t *testing.T) {
	dir := Directory(t.TempDir())
	for _, marks := range []takedown.Marks{{"a": 2, "b": 1}, {"a": 1, "c": 1}, {}} {
		if err := SaveTakedowns(t.Context(), dir, "ctl", takedown.List{Marks: marks}); err != nil {
			t.Fatal(err)
		}
	}
	found, err := FindTakedowns(t.Context(), dir)
	if lists := found.Lists; err != nil || len(lists) != 1 || !maps.Equal(lists[0].Marks, takedown.Marks{"a": 2, "b": 1, "c": 1}) {
		t.Errorf("found %v, %v", lists, err)
	}
}

// Only a cluster's own lists and scheduled backups show that it ran, and no date in the future does.
func TestRanAfter(t *testing.T) {
	now := time.Now()
	folder := func(cluster string, at time.Duration) Found {
		return Found{names: []string{series{cluster: cluster}.name(now.Add(at), ident.RandomPart()) + "/"}}
	}
	list := func(cluster string, at time.Duration) Found {
		return Found{Lists: []takedown.List{{Cluster: cluster, AsOf: now.Add(at)}}}
	}
	for _, find := range []func(string, time.Duration) Found{folder, list} {
		for at, want := range map[time.Duration]bool{-2 * time.Hour: false, -time.Minute: true, time.Hour: false} {
			if own, other := find("own", at), find("other", at); own.RanAfter("own", now.Add(-time.Hour)) != want || other.RanAfter("own", now.Add(-time.Hour)) {
				t.Errorf("want %v for %+v, and false for %+v", want, own, other)
			}
		}
	}
}
