package patience

import (
	"testing"
	"time"
)

// A batch has the patience of its most urgent write, counted from that write's arrival.
func TestDeadline(t *testing.T) {
	const start = 1_000_000
	type write struct {
		urgency Urgency
		after   uint64
	}
	for name, test := range map[string]struct {
		writes  []write
		now     uint64
		left    time.Duration
		mayJoin bool
	}{
		"an ack waits":                    {[]write{{Unawaited, 0}}, start + 129, 71 * time.Millisecond, false},
		"then it joins":                   {[]write{{Unawaited, 0}}, start + 130, 70 * time.Millisecond, true},
		"then it goes alone":              {[]write{{Unawaited, 0}}, start + 200, 0, true},
		"a receipt shortens the wait":     {[]write{{Unawaited, 0}, {Receipt, 10}}, start + 10, 125 * time.Millisecond, false},
		"a late receipt never extends it": {[]write{{Unawaited, 0}, {Receipt, 190}}, start + 190, 10 * time.Millisecond, true},
		"a lazy write does not join":      {[]write{{Lazy, 0}}, start, 25 * time.Millisecond, false},
		"a send of low priority does":     {[]write{{LowPriority, 0}}, start, 25 * time.Millisecond, true},
		"an awaited write ends the wait":  {[]write{{Unawaited, 0}, {Awaited, 0}}, start, 0, false},
		"so does a clock set back":        {[]write{{Unawaited, 0}}, start - 1, 0, true},
	} {
		var d Deadline
		for _, w := range test.writes {
			d.Add(w.urgency, func() uint64 { return start + w.after })
		}
		if left, mayJoin := d.Left(test.now), d.MayJoin(test.now); left != test.left || mayJoin != test.mayJoin {
			t.Errorf("%s: %v left, may join %v; want %v, %v", name, left, mayJoin, test.left, test.mayJoin)
		}
	}
}
