package node

import (
	"testing"
	"time"
)

// Tokens that were issued together must not close their connections together, and none may close late.
func TestConnectionsEndApart(t *testing.T) {
	const connections = 1000
	now := time.Unix(1_800_000_000, 0)
	expires := now.Add(24 * time.Hour)
	renewed := now.Add(24 * time.Hour * 9 / 10)

	seconds := map[int64]bool{}
	for i := range connections {
		end := connectionEnd(now, expires, float64(i)/connections)
		if end.After(expires) || end.Before(renewed) {
			t.Fatalf("a connection ends %v before its token", expires.Sub(end))
		}
		seconds[end.Unix()] = true
	}
	if len(seconds) != connections {
		t.Errorf("%d connections end in %d different seconds", connections, len(seconds))
	}

	for _, exact := range []time.Time{{}, now.Add(-time.Hour), now.Add(earlyFrom - 1)} {
		if end := connectionEnd(now, exact, 0.9); !end.Equal(exact) {
			t.Errorf("a token that expires at %v ends its connection at %v", exact, end)
		}
	}
}
