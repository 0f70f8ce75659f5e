package poll

import "time"

// waitTime adds up how long a Loop waits for events.
type waitTime struct{ waited time.Duration }

func (w *waitTime) waitedSince(begin time.Time) { w.waited += time.Since(begin) }

// TakeWaited returns how long the loop has waited for events since the last call.
func (w *waitTime) TakeWaited() time.Duration {
	waited := w.waited
	w.waited = 0
	return waited
}
