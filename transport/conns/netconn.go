package conns

import (
	"errors"
	"io"
	"net"
	"sync"
	"sync/atomic"

	"github.com/rookery-im/rookery/transport/poll"
)

// readBuffer is what one goroutine reads at once.
const readBuffer = 4 << 10

// netConns is the goroutine backend. Each connection has a reader goroutine, and a writer
// while it has output. It has the same methods and events as poll.Loop, on the same goroutine.
type netConns struct {
	// Immutable.
	handler poll.Handler
	wake    func()
	buffers *poll.Buffers // the loop's

	// Owned by the loop's goroutine.
	slots  poll.Slots
	conns  map[ID]*netConn
	dirty  []*netConn
	queued int // unsent bytes, including those with writers
	stats  poll.Stats

	mu    sync.Mutex
	ready []ioEvent // at most two for each connection
	taken []ioEvent // the loop's side of the double buffer

	running sync.WaitGroup
}

// netConn is one connection.
type netConn struct {
	// Immutable.
	id   ID
	conn net.Conn
	next chan struct{} // lets the reader continue; capacity 1
	quit chan struct{} // closed by Close

	// Owned by the reader until it reports, then by the loop until next.
	buf [readBuffer]byte

	written atomic.Int64 // of the bytes with the writer

	// Owned by the loop's goroutine.
	out      []byte // whole units
	inFlight int    // bytes with the writer
	paused   bool
	late     ioEvent // a read that arrived during a pause; late.w is nil if there is none
	dirty    bool
	ended    bool // Shutdown was called
	finished bool // the handler has been given Gone
	closed   bool
}

// ioEvent is a result from a reader or a writer.
type ioEvent struct {
	w     *netConn
	wrote []byte // the writer's buffer; nil for a read
	n     int
	err   error
}

func newNetConns(h poll.Handler, wake func(), buffers *poll.Buffers) *netConns {
	return &netConns{handler: h, wake: wake, buffers: buffers, conns: map[ID]*netConn{}}
}

func (c *netConns) report(ev ioEvent) {
	c.mu.Lock()
	c.ready = append(c.ready, ev)
	c.mu.Unlock()
	c.wake()
}

// attach takes the connection, unless there are too many.
func (c *netConns) attach(conn net.Conn) (ID, bool) {
	slot, ok := c.slots.Take()
	if !ok {
		return 0, false
	}
	disableKeepAlive(conn)
	w := &netConn{
		id:   poll.MakeID(slot.Index()|netConnBit, slot.Generation()),
		conn: conn,
		next: make(chan struct{}, 1),
		quit: make(chan struct{}),
	}
	c.conns[w.id] = w
	c.running.Go(func() { c.read(w) })
	return w.id, true
}

// disableKeepAlive turns off TCP keep-alive, since the protocol has a heartbeat.
func disableKeepAlive(conn net.Conn) {
	if under, ok := conn.(interface{ NetConn() net.Conn }); ok {
		conn = under.NetConn()
	}
	if tcp, ok := conn.(*net.TCPConn); ok {
		_ = tcp.SetKeepAlive(false)
	}
}

func (c *netConns) read(w *netConn) {
	for {
		n, err := w.conn.Read(w.buf[:])
		c.report(ioEvent{w: w, n: n, err: err})
		if err != nil {
			return
		}
		select {
		case <-w.next:
		case <-w.quit:
			return
		}
	}
}

// round passes the goroutines' results to the handler.
func (c *netConns) round() {
	c.mu.Lock()
	c.ready, c.taken = c.taken[:0], c.ready
	c.mu.Unlock()
	for _, ev := range c.taken {
		if ev.wrote != nil {
			c.wrote(ev)
		} else {
			c.got(ev)
		}
	}
	clear(c.taken)
}

func (c *netConns) got(ev ioEvent) {
	w := ev.w
	if w.paused && !w.closed {
		w.late = ev
		return
	}
	c.stats.Reads++
	c.stats.Read += uint64(ev.n)
	if ev.n > 0 && !w.closed {
		c.handler.Data(w.id, w.buf[:ev.n])
		if w.paused && ev.err != nil { // TLS returns EOF with the last bytes; report it after they are handled
			w.late = ioEvent{w: w, err: ev.err}
			return
		}
	}
	if ev.err != nil {
		c.gone(w, ev.err)
		return
	}
	w.next <- struct{}{}
}

// ReadNow has nothing to add to round, which passes on all that the readers have.
func (*netConns) ReadNow(ID) int { return 0 }

func (c *netConns) gone(w *netConn, err error) {
	if w.closed || w.finished {
		return
	}
	w.finished = true
	if errors.Is(err, io.EOF) {
		err = io.EOF
	}
	c.handler.Gone(w.id, err)
}

func (c *netConns) Write(id ID, head, body []byte) int {
	w := c.conns[id]
	if w == nil || w.finished {
		return 0
	}
	if need := len(head) + len(body); cap(w.out)-len(w.out) < need {
		w.out = c.buffers.Grow(w.out, need)
	}
	w.out = append(append(w.out, head...), body...)
	c.queued += len(head) + len(body)
	c.markDirty(w)
	return w.inFlight + len(w.out)
}

func (c *netConns) markDirty(w *netConn) {
	if !w.dirty && w.inFlight == 0 {
		w.dirty = true
		c.dirty = append(c.dirty, w)
	}
}

func (c *netConns) Pending(id ID) int {
	if w := c.conns[id]; w != nil {
		return w.inFlight + len(w.out)
	}
	return 0
}

func (c *netConns) Undelivered(id ID) int {
	if w := c.conns[id]; w != nil {
		return w.inFlight - int(w.written.Load()) + len(w.out) + poll.Unsent(w.conn)
	}
	return 0
}

// Discard drops the output that the writer has not been given.
func (c *netConns) Discard(id ID) {
	if w := c.conns[id]; w != nil {
		c.queued -= len(w.out)
		w.out = w.out[:0]
	}
}

func (c *netConns) flush() {
	for _, w := range c.dirty {
		w.dirty = false
		c.start(w)
	}
	clear(c.dirty)
	c.dirty = c.dirty[:0]
}

// start gives the output to a writer. There is one at a time, to keep the order.
func (c *netConns) start(w *netConn) {
	if w.closed || w.inFlight > 0 || len(w.out) == 0 {
		return
	}
	b := w.out
	w.out, w.inFlight = nil, len(b)
	c.running.Go(func() {
		n, err := w.send(b)
		c.report(ioEvent{w: w, wrote: b, n: n, err: err})
	})
}

// send writes in pieces, so that its progress is visible.
func (w *netConn) send(b []byte) (n int, err error) {
	for n < len(b) && err == nil {
		var k int
		k, err = w.conn.Write(b[n:min(n+minProgress, len(b))])
		n += k
		w.written.Store(int64(n))
	}
	return n, err
}

func (c *netConns) wrote(ev ioEvent) {
	w := ev.w
	w.inFlight = 0
	w.written.Store(0)
	c.queued -= len(ev.wrote)
	c.stats.Writes++
	c.stats.Written += uint64(ev.n)
	c.buffers.Put(ev.wrote)
	if ev.err != nil {
		c.gone(w, ev.err)
		return
	}
	if w.closed || w.finished {
		return
	}
	left := len(w.out)
	c.start(w)
	if w.ended && left == 0 {
		c.closeWrite(w)
	}
	c.handler.Wrote(w.id, left)
}

func (c *netConns) Pause(id ID) {
	if w := c.conns[id]; w != nil {
		w.paused = true
	}
}

func (c *netConns) Resume(id ID) {
	w := c.conns[id]
	if w == nil || !w.paused {
		return
	}
	w.paused = false
	if w.late.w != nil {
		late := w.late
		w.late = ioEvent{}
		c.report(late)
	}
}

// Shutdown half-closes the connection after its output.
func (c *netConns) Shutdown(id ID) {
	if w := c.conns[id]; w != nil && !w.ended {
		w.ended = true
		if w.inFlight+len(w.out) == 0 {
			c.closeWrite(w)
		}
	}
}

// closeWrite uses a goroutine, because TLS may block on the peer.
func (c *netConns) closeWrite(w *netConn) {
	if half, ok := w.conn.(interface{ CloseWrite() error }); ok {
		c.running.Go(func() { _ = half.CloseWrite() }) // fails if the peer has gone, which the reader reports
	}
}

// Close removes the connection. It closes it in a goroutine, because TLS may block.
func (c *netConns) Close(id ID) {
	w := c.conns[id]
	if w == nil {
		return
	}
	w.closed = true
	close(w.quit)
	delete(c.conns, id)
	c.slots.Give(poll.MakeID(id.Index()&^netConnBit, id.Generation()))
	c.queued -= len(w.out)
	c.buffers.Put(w.out)
	w.out = nil
	c.running.Go(func() { _ = w.conn.Close() }) // nothing depends on the result
}

// stop waits for the goroutines of connections that have all been closed.
func (c *netConns) stop() { c.running.Wait() }
