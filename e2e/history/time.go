package history

// AllowMisdated lets time fall after a message that was dated by a clock far ahead of a later one.
// The function tells those by their Unix milliseconds.
func (j *Checker) AllowMisdated(misdated func(millis uint64) bool) { j.misdated = misdated }

// follows reports whether a message may have a time, given that of an earlier one.
func (j *Checker) follows(time, earlier uint64) bool {
	return time > earlier || j.misdated != nil && j.misdated(earlier>>16)
}
