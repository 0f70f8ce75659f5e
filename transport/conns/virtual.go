package conns

import (
	"errors"
	"fmt"
	"net"

	"github.com/rookery-im/rookery/transport/poll"
	"github.com/rookery-im/rookery/transport/ws"
)

// ServeVirtual takes a connection over which a load generator multiplexes virtual connections
// (see poll.Loop.AttachMux), and owns it even after an error. Virtual connections let a
// benchmark exceed the descriptor limit. They skip the handshake and Config.Conns, speak
// protobuf, and are otherwise ordinary.
//
// A Conns accepts one such connection in its life; refused is called later for any other. Any
// goroutine may call it.
func (c *Conns) ServeVirtual(conn net.Conn, refused func(error)) error {
	fd, err := poll.Detach(conn)
	if err != nil {
		_ = conn.Close()
		return fmt.Errorf("conns: virtual connections: %w", err)
	}
	if !c.Post(func() {
		if err := c.loop.AttachMux(fd, c.openVirtual); err != nil {
			refused(fmt.Errorf("conns: virtual connections: %w", err))
		}
	}) {
		poll.WriteAndClose(fd, nil)
		return errors.New("conns: virtual connections: the event loop is overloaded")
	}
	return nil
}

func (c *Conns) openVirtual(id ID) {
	c.Gate.ForceSlot()
	c.open(id, newConn{info: Info{Subprotocol: ws.Protobuf}})
}
