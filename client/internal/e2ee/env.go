package e2ee

import (
	"encoding/json"
	"time"
)

// waitUntil makes a send wait, and try again at t or before.
func (m *Machine) waitUntil(t time.Time) Sealed {
	m.resumeAt = earlier(m.resumeAt, t)
	return Sealed{Wait: true}
}

// failure is why a call has failed.
type failure struct{ Code, Detail string }

// call makes a request. done gets nil if it succeeded and its answer was decoded into answer.
func (m *Machine) call(method, path string, request, answer any, done func(*failure)) {
	m.lastCall++
	c := Call{ID: m.lastCall, Method: method, Path: path}
	if request != nil {
		c.Body = string(toJSON(request))
	}
	m.effects.Calls = append(m.effects.Calls, c)
	m.calls[c.ID] = func(status int, body []byte) {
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
func (m *Machine) tick() uint64 {
	m.counter = max(m.counter+1, uint64(max(m.now().UnixMicro(), 0)))
	m.store.put(keyCounter, m.counter)
	return m.counter
}

// within reports whether t was less than d ago. A time in the future counts as long ago, so that
// a clock that is set back postpones nothing.
func (m *Machine) within(t time.Time, d time.Duration) bool {
	age := m.now().Sub(t)
	return age >= 0 && age < d
}
