package dedup

import "slices"

// LastOrder returns the highest order given to the owners of the name before a generation.
func (s *Sender) LastOrder(generation uint32) (order uint64) {
	for i := range s.devices {
		if d := &s.devices[i]; d.predates(generation) {
			order = max(order, d.order)
		}
	}
	return order
}

// FormerTime returns the time of the last send of the owners of the name before a generation.
func (s *Sender) FormerTime(generation uint32) (time uint64) {
	for i := range s.devices {
		if d := &s.devices[i]; d.predates(generation) {
			for _, r := range d.results {
				time = max(time, r.Time)
			}
		}
	}
	return time
}

// AcceptedSince reports whether the owner of a generation has a send that was accepted
// after the time.
func (s *Sender) AcceptedSince(generation uint32, time uint64) bool {
	for i := range s.devices {
		if d := &s.devices[i]; !d.predates(generation) && slices.ContainsFunc(d.results, func(r Result) bool { return r.Time > time }) {
			return true
		}
	}
	return false
}
