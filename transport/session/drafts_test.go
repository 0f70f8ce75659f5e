package session

import (
	"testing"
)

// Ten drafts a second are more than the rate of typing, so they count as signals.
func TestDraftsHaveTheRateOfSignals(t *testing.T) {
	s := newScene(t, func(c *Config) { c.Limits.Typing, c.Limits.Signals = Rate{1, 1}, Rate{1, 3} })
	s.attach()
	for _, refusals := range []int{0, 0, 0, 1} {
		s.write(`{"typing":{"conversation":{"user":"bob"},"id":"` + uuidOf(1) + `","draft":"a"}}`)
		if s.count(`< {"error":{"code":"rate_limited"`) != refusals {
			t.Fatal(s.trace)
		}
	}
}
