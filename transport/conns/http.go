package conns

import (
	"net"
	"net/http"
	"syscall"

	"github.com/rookery-im/rookery/internal/fault"
	"github.com/rookery-im/rookery/transport/admission"
	"github.com/rookery-im/rookery/transport/poll"
	"github.com/rookery-im/rookery/transport/ws"
)

// The paths of the endpoints.
const (
	Path     = "/v1/ws"
	EchoPath = "/v1/ws/echo"
)

// newcomer is a connection on its way to the loop.
type newcomer struct {
	info     Info
	leftover []byte
	ticket   admission.Ticket
	flags    recordFlags
}

// Register adds the endpoints that there are to a mux.
func (c *Conns) Register(mux *http.ServeMux) {
	mux.HandleFunc("GET "+Path, c.Upgrade)
	if c.cfg.Echo {
		mux.HandleFunc("GET "+EchoPath, c.Echo)
	}
}

// Upgrade is the handler of Path: it answers the opening handshake and hands
// the connection to the loop. On any goroutine.
func (c *Conns) Upgrade(w http.ResponseWriter, r *http.Request) { c.receive(w, r, 0) }

// Echo is the handler of EchoPath: what comes goes back, on the same carriers;
// the Handler never hears of it. On any goroutine.
func (c *Conns) Echo(w http.ResponseWriter, r *http.Request) {
	if !c.cfg.Echo {
		ws.Refuse(w, 0, fault.NotFound, "the echo endpoint is not enabled")
		return
	}
	c.receive(w, r, isEcho)
}

// isHandshake reports whether a request will reach receive. It must match the method and
// the path as written exactly, or other requests could bypass the tarpit.
func (c *Conns) isHandshake(r *http.Request) bool {
	path := r.URL.EscapedPath()
	return (r.Method == http.MethodGet || r.Method == http.MethodHead) && (path == Path || path == EchoPath && c.cfg.Echo)
}

func (c *Conns) receive(w http.ResponseWriter, r *http.Request, flags recordFlags) {
	ticket, ok := c.Gate.Admit(w, r)
	if !ok {
		return
	}
	n := newcomer{info: Info{Remote: admission.RemoteAddr(r)}, ticket: ticket, flags: flags}
	hs, err := ws.Upgrade(w, r, c.cfg.Handshake)
	if err != nil {
		c.metrics.drops.WithLabelValues(dropHandshake).Inc()
		c.log.Debug("WebSocket handshake failed", "remote", n.info.Remote, "err", err)
		c.Gate.Abort(ticket, 1)
		return
	}
	n.info.Subprotocol, n.info.Token, n.leftover = hs.Subprotocol, hs.Token, hs.Leftover
	c.hand(hs.Conn, n)
}

// hand gives the connection to the loop. What has a descriptor goes by epoll;
// TLS has its state in Go.
func (c *Conns) hand(conn net.Conn, n newcomer) {
	overloaded := ws.AppendClose(nil, ws.CloseTryLater, "overloaded")
	if _, bare := conn.(syscall.Conn); !bare || c.cfg.Portable || !poll.Supported {
		if c.Post(func() { c.enterByWire(conn, n) }) {
			return
		}
	} else if fd, err := poll.Detach(conn); err != nil {
		c.noDescriptor(err)
	} else {
		if !c.Post(func() { c.enterByLoop(fd, n) }) {
			poll.LastWords(fd, overloaded)
			c.Gate.Abort(n.ticket, 0)
		}
		return
	}
	_, _ = conn.Write(overloaded)
	_ = conn.Close()
	c.Gate.Abort(n.ticket, 0)
}

func (c *Conns) noDescriptor(err error) {
	c.metrics.drops.WithLabelValues(dropNoDescriptor).Inc()
	c.log.Warn("cannot add a connection to the event loop; closing it", "err", err)
}

func (c *Conns) enterByLoop(fd int, n newcomer) {
	id, err := c.loop.Attach(fd)
	if err != nil {
		c.noDescriptor(err)
		c.Gate.Abort(n.ticket, 0)
		return
	}
	c.enter(id, n)
}

func (c *Conns) enterByWire(conn net.Conn, n newcomer) {
	id, ok := c.wires.attach(conn)
	if !ok {
		_ = conn.Close()
		c.Gate.Abort(n.ticket, 0)
		return
	}
	c.enter(id, n)
}

// enter goes from free to open. The bytes that came with the handshake are
// parsed at once: no event will tell of them.
func (c *Conns) enter(id ID, n newcomer) {
	s, i := c.side(id)
	r := s.records.Reach(i)
	s.due.Reach(i)
	s.used = max(s.used, i+1)
	*r = record{
		generation: id.Generation(),
		state:      open,
		seen:       c.now,
		pinged:     c.now,
		heartbeat:  ticks(c.cfg.Heartbeat),
		ticket:     n.ticket,
		flags:      n.flags,
		protocol:   n.info.Subprotocol,
	}
	c.counts.open++
	c.counts.opened++
	c.Gate.Opened(n.ticket)
	c.lookAt(id, c.nextLook(r))
	if n.flags&isEcho != 0 {
		c.Authenticated(id)
	} else {
		c.handler.Opened(id, n.info)
	}
	if c.Gate.Draining() {
		c.Close(id, ws.CloseRestart, "restarting")
	}
	switch {
	case len(n.leftover) == 0:
	case r.paused():
		c.inputOf(r).held = append(c.buffers.Get(len(n.leftover)), n.leftover...)
	default:
		c.data(id, n.leftover)
	}
}
