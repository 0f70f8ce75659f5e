package load

import (
	"bufio"
	"errors"
	"fmt"
	"net"
	"net/http"
	"time"

	"github.com/rookery-im/rookery/transport/poll"
)

// muxTimeout bounds the wait for the node to accept the multiplexed connection.
const muxTimeout = 10 * time.Second

// openVirtual opens a virtual connection on the multiplexed connection.
func (e *Engine) openVirtual() (poll.ID, error) {
	if !e.muxOpen {
		fd, err := dialMux(e.setup.VirtualSocket)
		if err != nil {
			return 0, err
		}
		if err := e.loop.AttachMux(fd, nil); err != nil {
			return 0, fmt.Errorf("load: %w", err)
		}
		e.muxOpen = true
	}
	return e.loop.OpenVirtual()
}

// dialMux opens the admin connection that multiplexes all virtual connections.
func dialMux(socket string) (fd int, err error) {
	conn, err := net.DialTimeout("unix", socket, muxTimeout)
	if err != nil {
		return -1, fmt.Errorf("load: virtual connections: %w", err)
	}
	defer func() {
		if err != nil {
			err = errors.Join(fmt.Errorf("load: virtual connections: %w", err), conn.Close())
		}
	}()
	if err := conn.SetDeadline(time.Now().Add(muxTimeout)); err != nil {
		return -1, err
	}
	if _, err := fmt.Fprint(conn, "POST /v1/stand-ins HTTP/1.1\r\nHost: admin\r\nContent-Length: 0\r\n\r\n"); err != nil {
		return -1, err
	}
	// The node sends nothing more until we write, so the reader cannot buffer too much.
	answer, err := http.ReadResponse(bufio.NewReader(conn), nil)
	if err != nil {
		return -1, err
	}
	_ = answer.Body.Close()
	if answer.StatusCode != http.StatusSwitchingProtocols {
		return -1, fmt.Errorf("the node does not accept them: %s", answer.Status)
	}
	return poll.Detach(conn)
}
