package poll

import (
	"testing"
	"time"
)

// In each way of waiting, a loop sees input and wake-ups that come before or during the wait, and
// returns at the timeout.
func TestWaits(t *testing.T) {
	for name, usual := range map[string]time.Duration{"a thread": 0, "parked": longestWait} {
		t.Run(name, func(t *testing.T) {
			l, w := newLoop(t, Config{})
			id, peer := pair(t, l)
			readable := make(chan struct{})
			for range 500 {
				accustom(l, usual)
				go func() {
					say(t, peer, "x")
					readable <- struct{}{}
				}()
				for before := len(w.got[id]); len(w.got[id]) == before; {
					if err := l.Wait(time.Minute); err != nil {
						t.Fatal(err)
					}
				}
				<-readable
				accustom(l, usual)
				go l.Wake()
				begin := time.Now()
				if err := l.Wait(time.Minute); err != nil || time.Since(begin) > time.Minute/2 {
					t.Fatal("not woken:", err)
				}
			}
			for _, d := range []time.Duration{time.Millisecond, 3 * time.Millisecond} {
				accustom(l, usual)
				begin := time.Now()
				if err := l.Wait(d); err != nil || time.Since(begin) < d {
					t.Errorf("waited %v of %v: %v", time.Since(begin), d, err)
				}
			}
		})
	}
}

// accustom makes the loop expect waits of the given length.
func accustom(l *Loop, usual time.Duration) {
	l.epoll.usual = usual
	l.epoll.record(usual)
}

// The runtime's poller watches a sleeping loop, but not a busy one, for which it would wake a
// thread on every event.
func TestWatchedWhileItSleeps(t *testing.T) {
	l, _ := newLoop(t, Config{})
	watched := func(want bool, of string) {
		t.Helper()
		if got := l.epoll.watched != nil; got != want {
			t.Errorf("%s: watched %v, want %v", of, got, want)
		}
	}
	wait := func(d time.Duration, times int) {
		t.Helper()
		for range times {
			if err := l.Wait(d); err != nil {
				t.Fatal(err)
			}
		}
	}
	watched(false, "a new loop")
	wait(2*longWait, 20)
	watched(true, "one that waits for long")
	wait(0, 1)
	wait(2*longWait, 1)
	watched(true, "one that looks now and then")
	wait(0, 40) // enough even if each wait above took longestWait
	watched(false, "a busy one")
	for range 5 {
		l.epoll.record(time.Millisecond) // a real wait may take much longer
	}
	watched(false, "one that rests for a moment")
}
