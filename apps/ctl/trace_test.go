package ctl

import (
	"strings"
	"testing"
)

// An operator who reads only the end of a trace must not take missing events for messages that never came.
func TestTraceEndsWithTheNodesThatItLacks(t *testing.T) {
	var out strings.Builder
	var c call
	c.out = &out
	err := c.followTrace(t.Context(), strings.NewReader(`{"event":"unanswered","node":2} {"event":"ended"}`))
	if err != nil || !strings.HasSuffix(out.String(), "0 lines were dropped. Events from node 2 are missing.\n") {
		t.Errorf("%v:\n%s", err, &out)
	}
}
