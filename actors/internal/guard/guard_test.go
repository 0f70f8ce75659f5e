package guard

import (
	"slices"
	"strings"
	"testing"

	"github.com/rookery-im/rookery/internal/domain/limits"
)

// Only a call that computes is stuck. One that waits for the disk is not, nor are many short ones.
func TestWatchTellsEndlessCodeFromAStalledDisk(t *testing.T) {
	read := func(c *Call, rows int) {
		for range rows {
			c.LeaveStore(nil)
			c.EnterStore()
		}
	}
	for name, test := range map[string]struct {
		inStore    bool
		eachSecond func(*Call)
		stuck      []string
	}{
		"endless loop":           {false, func(*Call) {}, []string{"bob"}},
		"endless loop over rows": {true, func(c *Call) { read(c, spinningCrossings) }, []string{"bob"}},
		"stalled disk":           {true, func(*Call) {}, nil},
		"slow disk":              {true, func(c *Call) { read(c, 100) }, nil},
		"many calls":             {false, func(c *Call) { c.setActor("bob") }, nil},
	} {
		var w Watch
		var stuck []string
		c := w.Take()
		_ = c.Run("bob", func() error {
			if test.inStore {
				c.EnterStore()
			}
			for range limits.StuckSeconds {
				test.eachSecond(c)
				stuck = w.Sample()
			}
			if !strings.Contains(Stacks(), t.Name()) {
				t.Error("the stacks lack the call")
			}
			return nil
		})
		if after := w.Sample(); !slices.Equal(stuck, test.stuck) || after != nil {
			t.Errorf("%s: stuck %v, and %v after the call", name, stuck, after)
		}
	}
}

// Badger panics on some damaged files. That is no fault of the actor that was reading.
func TestPanicInTheStoreIsNoFault(t *testing.T) {
	var c Call
	err := c.Run("bob", func() error {
		c.EnterStore()
		panic("damaged table")
	})
	if err == nil || AsFault(err) != nil {
		t.Errorf("got %#v", err)
	}
	if err := c.Run("bob", func() error { panic("a bug") }); AsFault(err) == nil {
		t.Errorf("the next call: %#v", err)
	}
}
