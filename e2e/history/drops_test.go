package history

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

// With AllowDrops, a device may lack only what another has acked, and must be told.
func TestDrops(t *testing.T) {
	// Bob's second device is away for two messages, and gets only the second.
	history := func(ack, notice Event) []Event {
		return slices.DeleteFunc([]Event{
			Connecting{c1, 1, 0}, Connecting{b1, 1, 0},
			Sending{c1, "m1", "bob", "one"}, Sent{c1, "m1", "bob", 1, 100, false},
			Delivered{b1, 1, 1, "m1", c1, "carol", 1, 100, "one"}, ack,
			Sending{c1, "m2", "bob", "two"}, Sent{c1, "m2", "bob", 2, 110, false},
			Delivered{b1, 1, 2, "m2", c1, "carol", 2, 110, "two"},
			Connecting{b2, 1, 0}, Delivered{b2, 1, 2, "m2", c1, "carol", 2, 110, "two"}, notice, Drained{b2, 1},
			Acking{b1, 2}, Receipt{c1, 1, 1, "bob", "bob", 2, 0},
		}, func(e Event) bool { return e == nil })
	}
	for _, c := range []struct {
		name   string
		allow  bool
		events []Event
		want   string
	}{
		{"acked and told", true, history(Acking{b1, 1}, Skipped{b2, 1}), "[]"},
		{"not acked", true, history(nil, Skipped{b2, 1}), "a gap"},
		{"not told", true, history(Acking{b1, 1}, nil), "lacks 1 entries"},
		{"no quota in reach", false, history(Acking{b1, 1}, Skipped{b2, 1}), "no mailbox can be full"},
	} {
		j := NewChecker(all)
		if c.allow {
			j.AllowDrops()
		}
		j.Check(c.events)
		if got := fmt.Sprint(j.CheckAtRest()); !strings.Contains(got, c.want) {
			t.Errorf("%s: got %s, want %q", c.name, got, c.want)
		}
	}
}
