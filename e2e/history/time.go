package history

import "github.com/rookery-im/rookery/internal/testing/tally"

// maxAhead is how many milliseconds a time may be ahead of an actor's clock. An actor ignores a later one.
// Sessions and actors remember only their highest time, so the lower ones are lost with it.
const maxAhead = 3_600_000

// AllowMisdated lets time fall after a message that was dated by a clock far ahead of a later one.
// The function tells those by their Unix milliseconds.
func (j *Checker) AllowMisdated(misdated func(millis uint64) bool) { j.misdated = misdated }

// clocks is what ReadClock has told. Its maps are by shard.
type clocks struct {
	shardOf func(actor string) uint32
	highest uint64
	last    map[uint32]uint64
	behind  map[uint32]int // the events before the last reading that was over maxAhead below highest
	setBack map[uint32]int // likewise, of those readings that were also below the one before
}

// WatchClocks is for histories in which ReadClock sees every clock. Time may then fall only where
// an actor that takes part in dating a message may have ignored a time.
func (j *Checker) WatchClocks(shardOf func(actor string) uint32) {
	j.clocks = &clocks{shardOf: shardOf, last: map[uint32]uint64{}, behind: map[uint32]int{}, setBack: map[uint32]int{}}
}

// ReadClock notes the Unix milliseconds that a shard's leader has just given to its actors.
func (j *Checker) ReadClock(shard uint32, millis uint64) {
	c := j.clocks
	if c.highest > millis+maxAhead {
		c.behind[shard] = j.at
		if millis < c.last[shard] {
			c.setBack[shard] = j.at
		}
	}
	c.highest, c.last[shard] = max(c.highest, millis), millis
}

func (c *clocks) wasBehind(actor string, sinceEvent int) bool {
	return c != nil && c.behind[c.shardOf(actor)] > sinceEvent
}

func (c *clocks) wasSetBack(actor string, sinceEvent int) bool {
	return c != nil && c.setBack[c.shardOf(actor)] > sinceEvent
}

// newest is the message with the highest time that a device has been delivered.
type newest struct {
	time  uint64
	begun int // see message.begun
	conn  int // on which it came first
}

func (j *Checker) ifMisdated(time uint64) string {
	return tally.If(j.misdated != nil && j.misdated(time>>16), "the earlier message is misdated")
}

// afterDelivered checks that a message is later than all that its sender had been delivered. The session
// passes that time to the recipient's actor. A new session gets it from the sender's own actor.
func (j *Checker) afterDelivered(m *message) {
	reconnected := m.change == "" && j.states[m.by].conn != m.after.conn
	if !j.counts.Passes(TimeAfterDelivered, m.time > m.after.time, j.ifMisdated(m.after.time),
		tally.If(j.clocks.wasBehind(m.to, m.begun), "the recipient's clock was over an hour behind"),
		tally.If(reconnected && j.clocks.wasBehind(m.by.User, m.after.begun), "the sender's clock was over an hour behind, and it reconnected"),
	) {
		j.fault("%s has time %d, not later than %d, which its sender had been delivered before", m.id, m.time, m.after.time)
	}
}

// inTime checks that time rises with order. Orders have no gaps at rest, so by then each message has been
// compared with its neighbours. One actor dates both, and ignores its own time only if its clock goes back.
func (j *Checker) inTime(dir direction, m *message) {
	for _, o := range []uint64{m.order, m.order + 1} {
		p, n := j.byOrder[dir][o-1], j.byOrder[dir][o]
		if p == nil || n == nil {
			continue
		}

		rises := n.time > p.time
		j.fell[dir] = j.fell[dir] || !rises
		if !j.counts.Passes(TimeRises, rises, j.ifMisdated(p.time),
			tally.If(j.clocks.wasSetBack(dir.to, p.begun), "the recipient's clock went back to over an hour behind"),
		) {
			j.fault("time of order %d from %s to %s is %d, not later than %d of the one before", o, dir.from, dir.to, n.time, p.time)
		}
	}
}
