package host

import (
	"testing"
)

// One slow sync, or a clock that is set back, must not look like overload.
func TestCommitTimeIgnoresOneStall(t *testing.T) {
	c := commitTimes{began: 1000}
	for i, step := range []struct {
		end  uint64
		want int64
	}{{1005, 0}, {9000, 5}, {1005, 5}, {1300, 5}, {1400, 300}, {10, 0}} {
		if c.end(step.end); c.usual().Milliseconds() != step.want {
			t.Errorf("after batch %d: %v, want %d ms", i, c.usual(), step.want)
		}
	}
}
