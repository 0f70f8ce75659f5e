package actor

// maxAhead is how far a message's time may be ahead of the clock, in milliseconds. A node trusts a
// clock that is set back by up to that much.
const maxAhead = 3_600_000

// NextTime returns a message's time, which is later than last and after if they are Plausible. It is a hybrid
// logical clock (Kulkarni et al., Logical Physical Clocks, 2014) with 48 bits of milliseconds and a 16-bit counter.
func NextTime(now, last, after uint64) uint64 {
	return max(now<<16, Plausible(now, last)+1, Plausible(now, after)+1)
}

// Plausible returns a message's time, or 0 if that is from a clock that was far ahead. Such a time
// would otherwise date every later message, and spread to the other chats of all who see one.
func Plausible(now, time uint64) uint64 {
	if time>>16 > now+maxAhead {
		return 0
	}
	return time
}
