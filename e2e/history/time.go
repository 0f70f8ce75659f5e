package history

// AllowMisdated lets time fall after a message that was dated by a clock far ahead of a later one.
// The function tells those by their Unix milliseconds.
func (j *Checker) AllowMisdated(misdated func(millis uint64) bool) { j.misdated = misdated }

// AllowClocksApart lets any time fall once latest is misdated, which returns the Unix milliseconds that
// the fastest clock can have shown. Sessions and mailboxes remember only their highest time. A node that
// ignores it as misdated also loses the lower ones, and no device may have seen it.
func (j *Checker) AllowClocksApart(latest func() uint64) { j.latest = latest }

func (j *Checker) clocksWereApart() bool { return j.latest != nil && j.misdated(j.latest()) }

// follows reports whether a message may have a time, given that of an earlier one.
func (j *Checker) follows(time, earlier uint64) bool {
	return time > earlier || j.clocksWereApart() || j.misdated != nil && j.misdated(earlier>>16)
}
