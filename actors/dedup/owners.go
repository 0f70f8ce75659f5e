package dedup

import "slices"

// LastOrder returns the highest order given to the devices numbered up to device.
func (s *Sender) LastOrder(device uint32) (order uint64) {
	for i := range s.devices {
		if d := &s.devices[i]; d.number <= device {
			order = max(order, d.order)
		}
	}
	return order
}

// AcceptedSince reports whether a device numbered above device has a send that was accepted
// after the time.
func (s *Sender) AcceptedSince(device uint32, time uint64) bool {
	for i := range s.devices {
		if d := &s.devices[i]; d.number > device && slices.ContainsFunc(d.results, func(r Result) bool { return r.Time > time }) {
			return true
		}
	}
	return false
}
