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

func (c *Conns) gotPong(id ID, r *record, data []byte) {
	if len(data) == 0 || r.state != open || r.flags&isEcho != 0 {
		return
	}
	if h, ok := c.handler.(PongHandler); ok {
		h.Pong(id, data)
	}
}
