package restore

import (
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/rookery-im/rookery/cluster/backup"
	"github.com/rookery-im/rookery/internal/domain/takedown"
)

// A test copy's takedowns must not remove production's files, and a successor's must not be undone.
// Only the operator knows which a cluster was.
func TestOperatorDecidesAboutOtherClusters(t *testing.T) {
	source := backup.Header{Cluster: "production"}
	list := func(cluster string, era uint32, mark string) takedown.List {
		return takedown.List{Cluster: cluster, Era: era, Marks: takedown.Marks{mark: takedown.Always}}
	}
	all := Takedowns{Found: []takedown.List{
		list("founder", 0, "founder"), list("ancestor", 1, "own"), list("production", 2, "own"), list("test copy", 3, "tried"), list("successor", 4, "later"),
	}}
	if err := all.Check(source); err == nil || strings.Count(err.Error(), "--apply-list") != 2 || !strings.Contains(err.Error(), "--ignore-list test cop ") {
		t.Errorf("without a decision: %v", err)
	}
	if all.Decide("test copy", false) != nil || all.Check(source) == nil || all.Decide("SUCCESSO", true) != nil || all.Check(source) != nil {
		t.Errorf("with both decisions: %v", all.Check(source))
	}
	if got := slices.Sorted(maps.Keys(all.marks(source))); !slices.Equal(got, []string{"founder", "later", "own"}) {
		t.Errorf("the marks %v apply", got)
	}
	if all.Decide("short", true) == nil || all.Decide("test copy", true) == nil {
		t.Error("a short id or a contradiction was taken")
	}
	if all.Decide("successor,founder", true) == nil || all.Decide("deadbeef", true) != nil || all.Check(source) == nil {
		t.Error("two ids in one, or an unknown one, were taken")
	}
}
