package talk

import (
	"slices"
	"testing"
)

// The timers are dated a year ahead. Each applies to the messages that arrived after it, and to no others.
func TestTimerWithAWrongDate(t *testing.T) {
	const year = 365 * 24 * 3600
	timer := func(order uint64, at int, seconds uint32) Arrived {
		e := fromBob(order, at, "")
		e.Body = TimerBody(seconds)
		return e
	}
	m := New("alice")
	for _, e := range []Event{fromBob(1, 1, "before"), timer(2, year, 60), fromBob(3, 3, "secret"), timer(4, 4, 0), fromBob(5, 5, "after")} {
		m.Step(e)
	}
	m.Step(Aged{at(-year)}) // the device's own clock is wrong
	m.Step(Aged{at(100)})

	var left []uint64
	for _, l := range m.Conversation("bob").Lines {
		left = append(left, l.Order)
	}
	if want := []uint64{1, 2, 4, 5}; !slices.Equal(left, want) {
		t.Errorf("the orders %v are left, want %v", left, want)
	}
}
