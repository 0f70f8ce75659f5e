package history

import (
	"fmt"
	"strings"
	"testing"
)

// The checker must notice each way in which the server's history can be wrong.
func TestKept(t *testing.T) {
	m1, m2, m3 := Kept{"m1", a1, 1, 100, "one"}, Kept{"m2", a1, 2, 110, "two"}, Kept{"m3", b1, 1, 120, "yes"}
	j := NewChecker(all)
	j.Check(sound())
	for want, kept := range map[string][]Kept{
		"[]":              {m1, m2, m3},
		"lacks m2":        {m1, m3},
		"lacks m3":        {m1, m2},
		"m2 twice":        {m1, m2, m2, m3},
		"m2 out of order": {m1, m3, m2},
		"m3 changed":      {m1, m2, {"m3", b1, 1, 120, "no"}},
		"not accepted":    {m1, m2, m3, {ID: "m9"}},
	} {
		if got := fmt.Sprint(j.CheckKept("alice", "bob", kept)); !strings.Contains(got, want) {
			t.Errorf("got %s, want %q", got, want)
		}
	}
}
