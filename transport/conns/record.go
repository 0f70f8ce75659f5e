package conns

import (
	"time"

	"github.com/rookery-im/rookery/transport/admission"
	"github.com/rookery-im/rookery/transport/ws"
)

// tickLength is the resolution of a connection's timers. A tick has 32 bits and wraps after
// 497 days, which the comparisons allow for.
const tickLength = 10 * time.Millisecond

// tick counts tickLength since the start. The value never means unset.
type tick uint32

const never tick = 0

func (t tick) reached(now tick) bool { return t != never && int32(now-t) >= 0 }

// far is the furthest that a future tick can be without looking like the past.
const far = 100 * 24 * time.Hour

// after returns the tick d later, at most far. It does not return never.
func (t tick) after(d time.Duration) tick { return t.plus(ticks(min(d, far))) }

func (t tick) plus(n tick) tick {
	if t += n; t == never {
		return 1
	}
	return t
}

// ticks converts a duration, rounding up.
func ticks(d time.Duration) tick { return tick((d + tickLength - 1) / tickLength) }

// sooner is the earlier of two times, either of which may be never.
func sooner(a, b tick) tick {
	if a == never || b != never && int32(b-a) < 0 {
		return b
	}
	return a
}

// state of a connection; the diagram is in the package comment.
type state uint8

const (
	free state = iota
	open
	closing  // our close frame is queued or sent
	draining // both close frames have passed; waiting for the end of the stream
)

// String is the state's name.
func (s state) String() string {
	return [...]string{"free", "open", "closing", "draining"}[s]
}

type recordFlags uint16

const (
	pausedByNode     recordFlags = 1 << iota
	pausedByPressure             // more than PendingHigh was waiting, and is not at PendingLow yet
	overheadPause                // the last pause was for overhead, so the partial-message timer keeps running
	aboveLow                     // Drained is due when output falls to PendingLow
	notRead                      // the backend is paused
	resuming                     // is in Conns.resumed
	isEcho
	isAuthenticated
	isQueued      // is in Conns.writers
	peerDone      // the peer's close frame has arrived, or its input is meaningless
	wasPinged     // so record.pinged no longer tells its age
	pingQueued    // the first ping since record.seen waits to be written
	owesAnswer    // a ping has been written since record.seen
	sentFrame     // the client has completed a message or a control frame
	helloExtended // see extendHello
)

const pausedAtAll = pausedByNode | pausedByPressure

// record is a connection. It holds no pointer, so the garbage collector does not scan a
// million of them.
type record struct {
	parser     ws.Parser
	generation uint32
	seen       tick             // the last complete message or resume, or later if a ping was late
	pinged     tick             // the next ping is due a heartbeat later; at first, when it opened
	heartbeat  tick             // the interval; after open, the bytes discarded so far
	partial    tick             // when the partial message began, or never
	slow       tick             // start of the slow-consumer period, or never
	end        tick             // the node's deadline; while closing, the end of the linger
	input      uint32           // index into inputs.all, plus one
	ticket     admission.Ticket // zero once authenticated
	note       uint32           // see Conns.Note
	endCode    uint16
	state      state
	flags      recordFlags
	protocol   Subprotocol
}

// paused reports whether the connection must not be read.
func (r *record) paused() bool { return r.state == open && r.flags&pausedAtAll != 0 }

// establishedAfter is the age from which a connection's messages count as load. Earlier ones
// are part of connecting: counting them would make a mass reconnect throttle itself.
const establishedAfter = 5 * time.Second

func (r *record) established(now tick) bool {
	return r.flags&isAuthenticated != 0 && (r.flags&wasPinged != 0 || r.pinged.after(establishedAfter).reached(now))
}
