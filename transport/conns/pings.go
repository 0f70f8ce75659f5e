package conns

import "github.com/rookery-im/rookery/transport/ws"

// PongHandler is an optional interface of a Handler.
type PongHandler interface {
	// Pong delivers the data of a pong, unless it is empty, as a heartbeat's is. data is valid only
	// during the call.
	Pong(id ID, data []byte)
}

// Ping queues a ping behind the messages sent so far. data has at most ws.ControlMax bytes, and is copied.
func (c *Conns) Ping(id ID, data []byte) {
	if r := c.table.findOpen(id); r != nil {
		c.write(id, r, ws.AppendHeader(c.head[:0], ws.Ping, len(data)), data)
	}
}

// pingGrace is the part of a heartbeat by which a client's own ping may be late. With that, the
// server's ping still comes before the Go SDK misses it, after a quarter of a heartbeat.
const pingGrace = 8

// PostponePing tells that the client has sent a ping frame, as a browser must. While those come at
// every heartbeat, the server sends no pings. Other messages postpone nothing, because they may get
// no answer, and the client may be watching for pings.
func (c *Conns) PostponePing(id ID) {
	if r := c.table.findOpen(id); r != nil && r.established(c.now) {
		r.pinged = c.now.plus(r.heartbeat / pingGrace)
		r.flags |= wasPinged
	}
}

// Note returns a number that an open connection keeps for the handler, or nil. The number begins as 0,
// and the pointer is valid until the next call of Conns.
func (c *Conns) Note(id ID) *uint32 {
	if r := c.table.findOpen(id); r != nil {
		return &r.note
	}
	return nil
}

func (c *Conns) gotPong(id ID, r *record, data []byte) {
	if len(data) == 0 || r.state != open || r.flags&isEcho != 0 {
		return
	}
	if h, ok := c.handler.(PongHandler); ok {
		h.Pong(id, data)
	}
}
