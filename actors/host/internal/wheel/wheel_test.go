package wheel

import (
	"slices"
	"testing"

	"pgregory.net/rapid"
)

// Timers at the edges of slots and levels: each fires once, in its tick.
func TestWheelEdges(t *testing.T) {
	const start = 1_750_000_000_000
	for _, after := range []uint64{
		0, 1, Tick - 1, Tick, 63 * Tick, 64 * Tick, 65 * Tick,
		4095 * Tick, 4096 * Tick, 4097 * Tick, 262_144*Tick + 1, 30 * 24 * 3_600_000,
	} {
		w := New(start, nil)
		w.Arm(start+after, 9)
		fired := uint64(0)
		for now := uint64(start); fired == 0 && now < start+after+10*Tick; {
			if now+2*Tick < start+after { // jump close to it, like a loop that stalled
				now = start + after - 2*Tick
			}
			now++
			w.Advance(now, 10, func(key uint32) { fired = now })
		}
		if fired < start+after || fired > start+after+2*Tick {
			t.Errorf("due after %d ms, fired after %d", after, int64(fired)-start)
		}
		if w.Armed != 0 {
			t.Errorf("due after %d ms: %d timers left", after, w.Armed)
		}
	}
}

func TestWheelBudget(t *testing.T) {
	w := New(0, nil)
	for i := range uint32(10) {
		w.Arm(100, i+1)
	}
	var got []int
	for range 4 {
		n := 0
		w.Advance(10_000, 4, func(uint32) { n++ })
		got = append(got, n)
	}
	if want := []int{4, 4, 2, 0}; !slices.Equal(got, want) {
		t.Errorf("fired %v, want %v", got, want)
	}
}

// Against a model: a list of due times.
func TestWheelModel(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		now := rapid.Uint64Range(0, 1<<42).Draw(t, "start")
		w := New(now, nil)
		due := map[uint32]uint64{}
		ids := map[uint32]uint32{}
		next := uint32(0)
		t.Repeat(map[string]func(*rapid.T){
			"arm": func(t *rapid.T) {
				next++
				bits := rapid.IntRange(0, 34).Draw(t, "bits")
				d := now + rapid.Uint64Range(0, 1<<bits).Draw(t, "in")
				due[next], ids[next] = d, w.Arm(d, next)
			},
			"cancel": func(t *rapid.T) {
				if len(ids) == 0 {
					t.Skip()
				}
				keys := make([]uint32, 0, len(ids))
				for k := range ids {
					keys = append(keys, k)
				}
				slices.Sort(keys)
				k := rapid.SampledFrom(keys).Draw(t, "key")
				w.Cancel(ids[k])
				delete(ids, k)
				delete(due, k)
			},
			"advance": func(t *rapid.T) {
				bits := rapid.IntRange(0, 22).Draw(t, "bits")
				now += rapid.Uint64Range(0, 1<<bits).Draw(t, "by")
				w.Advance(now, 1<<30, func(k uint32) {
					if due[k] > now {
						t.Fatalf("timer %d fired %d ms early", k, due[k]-now)
					}
					delete(ids, k)
					delete(due, k)
				})
				for k, d := range due {
					if d+2*Tick < now {
						t.Fatalf("timer %d is %d ms late", k, now-d)
					}
				}
			},
			"": func(t *rapid.T) {
				if w.Armed != len(due) {
					t.Fatalf("%d armed, %d due", w.Armed, len(due))
				}
			},
		})
	})
}

// After a clock that was a day ahead is corrected, no timer waits for that day.
func TestWheelTurnsBack(t *testing.T) {
	const start, day, minute = 1_750_000_000_000, 86_400_000, 60_000
	w := New(start, nil)
	var fired []uint32
	run := func(now uint64) { w.Advance(now, 10, func(key uint32) { fired = append(fired, key) }) }
	w.Arm(start+2*day, 1)
	run(start + day)
	w.Arm(start+day+minute, 2)
	run(start + day + Tick) // a little back: it waits
	run(start)
	w.Arm(start+2*minute, 3)
	run(start + minute - 2*Tick)
	if len(fired) != 0 {
		t.Errorf("too soon: %v", fired)
	}
	run(start + 3*minute)
	run(start + 3*minute)
	if !slices.Equal(fired, []uint32{2, 3}) || w.Armed != 1 {
		t.Errorf("fired %v, %d are armed", fired, w.Armed)
	}
	run(start + 2*day)
	if w.Armed != 0 {
		t.Error("one is left")
	}
}

// A clock is corrected by seconds more often than by days. Receipts and retries must not wait for those seconds.
func TestWheelFollowsASmallCorrection(t *testing.T) {
	const start = 1_750_000_000_000
	for _, back := range []uint64{2_000, 30_000, 60_000} {
		w, fired, now := New(start, nil), false, start-back
		w.Advance(now, 10, nil)
		w.Arm(now+100, 1)
		w.Advance(now+100+Tick, 10, func(uint32) { fired = true })
		if !fired {
			t.Errorf("a timer is late after the clock was set back by %d ms", back)
		}
	}
}
