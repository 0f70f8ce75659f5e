package bench

import (
	"errors"
	"fmt"
	"testing"

	"github.com/rookery-im/rookery/bench/scenario"
	"github.com/rookery-im/rookery/bench/target"
)

// A node's log is gone after the run, so no other error may hide that a node has died.
func TestErrorOfBothSides(t *testing.T) {
	interrupted, left := scenario.ErrInterrupted, scenario.ErrOtherSideEnded
	died := fmt.Errorf("target: the node %w: its log", target.ErrEnded)
	for name, c := range map[string]struct {
		ours, theirs error
		want         string
	}{
		"ours dies":                {died, left, "target: the node ended: its log"},
		"theirs dies":              {left, died, "--beside old: target: the node ended: its log"},
		"theirs dies at the end":   {nil, died, "--beside old: target: the node ended: its log"},
		"Ctrl-C":                   {interrupted, interrupted, "the run was interrupted by a signal"},
		"theirs dies, then Ctrl-C": {interrupted, errors.Join(interrupted, died), "the run was interrupted by a signal\n--beside old: the run was interrupted by a signal\ntarget: the node ended: its log"},
		"both die":                 {died, died, "target: the node ended: its log\n--beside old: target: the node ended: its log"},
	} {
		if got := errorOfBoth(c.ours, c.theirs, "old"); got == nil || got.Error() != c.want {
			t.Errorf("%s: got %v, want %q", name, got, c.want)
		}
	}
}
