package backup

import (
	"context"
	"maps"
	"testing"

	"github.com/rookery-im/rookery/internal/domain/takedown"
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
	lists, err := FindTakedowns(t.Context(), dir)
	if err != nil || len(lists) != 1 || !maps.Equal(lists[0].Marks, takedown.Marks{"a": 2, "b": 1, "c": 1}) {
		t.Errorf("found %v, %v", lists, err)
	}
}
