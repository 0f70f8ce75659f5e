package cost

import (
	"testing"
	"time"
)

var (
	limit = Limit{PerSecond: 10, Burst: 100, MaxDebt: 400}
	start = time.Unix(1000, 0)
)

// pause is how many whole seconds pass until the budget is no longer overdrawn.
func pause(b Budget, from time.Time) (seconds int) {
	for b.Overdrawn(from.Add(time.Duration(seconds)*time.Second), limit) {
		seconds++
	}
	return seconds
}

func TestPauseLastsUntilTheDebtIsRepaid(t *testing.T) {
	for units, want := range map[float64]int{100: 0, 101: 1, 130: 3, 500: 40, 1e9: 40} {
		var b Budget
		if overdrawn := b.Charge(start, units, limit); overdrawn != (want > 0) || pause(b, start) != want {
			t.Errorf("%g units: overdrawn %v for %d s, want %d s", units, overdrawn, pause(b, start), want)
		}
	}
	if got := limit.RefillTime(); got != 50*time.Second {
		t.Errorf("refill time %v", got)
	}
}

func TestIdleTimeEarnsNoMoreThanTheBurst(t *testing.T) {
	var b Budget
	b.Charge(start, 1, limit)
	if !b.Charge(start.Add(time.Hour), 101, limit) {
		t.Error("not overdrawn")
	}
}

func TestNearlySpent(t *testing.T) {
	var b Budget
	b.Charge(start, 80, limit)
	if !b.NearlySpent(start, limit) || b.NearlySpent(start.Add(time.Second), limit) {
		t.Error("want true at 80 of 100, and false at 70")
	}
}

// Only a client that overdraws by penalties, and carries on after a warning,
// pays for the other offenders.
func TestWarnedOffendersShareOneRate(t *testing.T) {
	for _, c := range []struct {
		name            string
		work, penalties float64
		warn            bool
		want            int
	}{
		{"warned offender", 0, 110, true, 9},
		{"first offence", 0, 110, false, 2},
		{"busy but correct", 100, 10, true, 2},
		{"never overdrawn", 0, 100, true, 1},
	} {
		var b Budget
		b.Charge(start, c.work, limit)
		b.Penalize(start, c.penalties, 8, limit)
		if c.warn {
			b.Warn()
		}
		b.Penalize(start, 10, 8, limit)
		if got := pause(b, start); got != c.want {
			t.Errorf("%s: paused for %d s, want %d s", c.name, got, c.want)
		}
	}
}

func TestOffenderIsForgivenOnceTheBudgetIsFull(t *testing.T) {
	var b Budget
	if b.Penalize(start, 200, 1, limit); !b.Offender() {
		t.Fatal("not an offender")
	}
	if b.Charge(start.Add(limit.RefillTime()), 1, limit); b.Offender() {
		t.Error("still an offender")
	}
}
