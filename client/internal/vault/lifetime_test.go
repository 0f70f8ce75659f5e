package vault

import (
	"testing"
	"time"

	"github.com/rookery-im/rookery/client/internal/e2ee"
)

func (w *world) timed(text string, seconds uint32, setAt uint64) Message {
	w.pass(time.Second)
	m := w.message(bob, text)
	m.Lifetime = e2ee.Lifetime{Seconds: seconds, Time: setAt}
	return m
}

// The vault must keep exactly the messages that the apps keep, even if its devices missed a timer being turned on and off.
func TestLifetimesBringMissedTimers(t *testing.T) {
	w := newWorld(t)
	phone := w.link()
	key := phone.create()
	before := w.message(bob, "before")
	on := before.Time - 1
	phone.record(before, w.timed("secret", 60, on), w.timed("of an older client", 0, 0))

	off := w.message(bob, "").Time
	phone.record(w.timed("after", 0, off), w.timed("stale", 60, on), w.timed("last", 0, 0))
	forged := w.timed("forged", 1, w.message(bob, "").Time)
	forged.Protection = e2ee.Downgraded
	phone.record(forged)
	phone.save()
	w.pass(time.Hour)
	w.expect(key, "before", timerOn, timerOff, "after", "last", "forged")
}
