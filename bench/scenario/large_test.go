package scenario

import (
	"slices"
	"strings"
	"testing"
)

// Active users who lay together would touch only a few tables, whatever the store's size.
func TestActiveUsersAreSpreadAmongStoredOnes(t *testing.T) {
	var names []string
	for set, all := range map[byte]int{'a': 3, 's': 18} {
		for i := range all {
			names = append(names, spreadName(set, i, all))
		}
	}
	slices.Sort(names)
	sets := ""
	for _, name := range names {
		sets += name[len(names[0])-1:]
	}
	if want := strings.Repeat("sssasss", 3); sets != want {
		t.Errorf("got %s, want %s", sets, want)
	}
}

// A run that cannot fit must end before it fills the disk.
func TestLargeChecksSizesAndSpace(t *testing.T) {
	for size, want := range map[string]float64{"500MB": 5e8, "5GB": 5e9, "5": 0, "-1GB": 0, "1.5GB": 0, "": 0} {
		if got := sizeBytes(size); got != want {
			t.Errorf("%q: got %g, want %g", size, got, want)
		}
	}
	if err := (&Large{Sizes: "1MB,4000000000GB"}).checkSpace(t.TempDir()); err == nil {
		t.Error("four exabytes fit")
	}
}
