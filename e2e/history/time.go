package history

// AllowMisdated lets time fall after a message that was dated by a clock far ahead of a later one.
// The function tells those by their Unix milliseconds.
func (j *Checker) AllowMisdated(misdated func(millis uint64) bool) { j.misdated = misdated }

// AllowMisdatedSessions lets a message be older than what its sender was delivered, once latest is misdated.
// It returns the Unix milliseconds that the fastest clock can have shown. A session remembers only its
// highest time, which begins at the clock of its user's node. No device sees that one.
func (j *Checker) AllowMisdatedSessions(latest func() uint64) { j.latest = latest }

// followsDelivery reports whether a message may have a time, given the highest that its sender was delivered.
func (j *Checker) followsDelivery(time, delivered uint64) bool {
	return j.follows(time, delivered) || j.latest != nil && j.misdated(j.latest())
}

// follows reports whether a message may have a time, given that of an earlier one.
func (j *Checker) follows(time, earlier uint64) bool {
	return time > earlier || j.misdated != nil && j.misdated(earlier>>16)
}
