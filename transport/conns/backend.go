package conns

import "github.com/rookery-im/rookery/transport/poll"

// backend does a connection's I/O. It is a *poll.Loop or a *netConns.
type backend interface {
	// Write queues one unit and returns Pending.
	Write(id ID, head, body []byte) int
	// Pending is the number of bytes queued.
	Pending(id ID) int
	// Undelivered adds the bytes in the kernel's send buffer. That buffer can hold
	// megabytes, and becomes writable only when a third of it is free.
	Undelivered(id ID) int
	// ReadNow passes some unread input to the handler at once, and returns its bytes.
	ReadNow(id ID) int
	Discard(id ID)
	Pause(id ID)
	Resume(id ID)
	Shutdown(id ID)
	Close(id ID)
}

// netConnBit in an index marks a connection of the goroutine backend.
const netConnBit = poll.MaxIndex + 1

func isNetConn(id ID) bool { return id.Index()&netConnBit != 0 }

func (c *Conns) backend(id ID) backend {
	if isNetConn(id) {
		return c.netConns
	}
	return c.loop
}

// backendEvents is the poll.Handler of both backends. An event takes the time anew, because the node may have
// stalled since the round began. A timer that the event starts would otherwise have expired already.
type backendEvents struct{ c *Conns }

func (h backendEvents) Data(id ID, b []byte) {
	h.c.setTime(h.c.cfg.Clock())
	h.c.data(id, b)
}

func (h backendEvents) Wrote(id ID, left int) {
	h.c.setTime(h.c.cfg.Clock())
	h.c.wrote(id, left)
}

func (h backendEvents) Gone(id ID, cause error) { h.c.gone(id, cause) }
