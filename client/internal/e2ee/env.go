package e2ee

import (
	"encoding/json"
	"time"
)

// env is what every part uses: the device's address, the clock, the records and the effects for the SDK.
type env struct {
	self    Address
	now     func() time.Time
	store   store
	counter uint64 // the last tick
	secrets uint64 // grows when the result of Secrets changes

	effects   Effects
	resumeAt  time.Time // when a send that waits for time should try again
	lastCall  uint64
	calls     map[uint64]func(status int, body []byte)
	postponed []postponed // oldest first
}

// waitUntil makes a send wait, and try again at t or before.
func (en *env) waitUntil(t time.Time) Sealed {
	en.resumeAt = earlier(en.resumeAt, t)
	return Sealed{Wait: true}
}

// failure is why a call has failed.
type failure struct{ Code, Reason, Detail string }

// call is try, and repeats the request for as long as it meets a quarantine.
func (en *env) call(method, path string, request, answer any, done func(*failure)) {
	en.try(method, path, request, answer, func(f *failure) {
		if f.quarantined() {
			en.postpone(func() { en.call(method, path, request, answer, done) })
			return
		}
		done(f)
	})
}

// try makes a request. done gets nil if it succeeded and its answer was decoded into answer.
func (en *env) try(method, path string, request, answer any, done func(*failure)) {
	en.lastCall++
	c := Call{ID: en.lastCall, Method: method, Path: path}
	if request != nil {
		c.Body = string(toJSON(request))
	}
	en.effects.Calls = append(en.effects.Calls, c)
	en.calls[c.ID] = func(status int, body []byte) {
		if status/100 == 2 && (answer == nil || json.Unmarshal(body, answer) == nil) {
			done(nil)
			return
		}
		f := &failure{}
		if json.Unmarshal(body, f) != nil || f.Detail == "" {
			f.Detail = "the server's answer is not understood"
		}
		done(f)
	}
}

// tick returns a number above all earlier ones. It follows the clock, so that it also stays above
// the numbers that a device used before it was restored from an old copy of its store.
func (en *env) tick() uint64 {
	en.counter = max(en.counter+1, uint64(max(en.now().UnixMicro(), 0)))
	en.store.put(keyCounter, en.counter)
	return en.counter
}

// within reports whether t was less than d ago. A time in the future counts as long ago, so that
// a clock that is set back postpones nothing.
func (en *env) within(t time.Time, d time.Duration) bool {
	age := en.now().Sub(t)
	return age >= 0 && age < d
}
