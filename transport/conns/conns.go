package conns

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"sync"
	"time"

	"github.com/rookery-im/rookery/internal/domain/overload"
	"github.com/rookery-im/rookery/transport/admission"
	"github.com/rookery-im/rookery/transport/cost"
	"github.com/rookery-im/rookery/transport/poll"
	"github.com/rookery-im/rookery/transport/ws"
)

// Conns is all the WebSocket connections of one loop.
type Conns struct {
	// Immutable.
	Gate     *admission.Gate // limits on new connections and requests
	cfg      Config
	log      *slog.Logger
	metrics  *Metrics
	handler  Handler
	start    time.Time
	loop     *poll.Loop
	netConns *netConns
	siblings []*Conns // of all loops, see NewSiblings
	index    uint64   // in siblings

	// Owned by the loop's goroutine.
	now        tick // of this round, or of its latest event
	stallEnded tick // when now last advanced by more than stallMin
	table      table
	inputs     inputs
	buffers    *poll.Buffers
	readers    evictionList  // connections that hold input
	writers    evictionList  // connections with more than queuedMin bytes of output
	queued     map[ID]uint64 // their serial numbers in writers
	slow       map[ID]int    // a slow consumer's undelivered bytes at the start of its period, plus those queued since
	asm        ws.Assembly   // of the connection whose bytes are being parsed
	head       []byte        // scratch space for the frame being written
	closed     []closedEvent
	reported   int         // how many of closed the handler has been told
	reportedAt time.Time   // of the last round that could report one
	behind     func() bool // see SlowReportsWhile
	resumed    []ID
	meter      heartbeatMeter
	echoBudget cost.Budget
	nextSweep  time.Time
	nextTrim   time.Time // of buffers
	counts     counts

	// Shared.
	inbox   chan func()
	posting sync.RWMutex // read-locked by Post, so that nothing is posted after Stop
	stopped bool         // guarded by posting
}

// New returns a Conns that reports to h. The caller must Stop it.
func New(cfg Config, h Handler) (*Conns, error) {
	if err := cfg.Validate(); err != nil {
		return nil, err
	}
	cfg = cfg.withDefaults()
	c := &Conns{
		cfg:     cfg,
		log:     cfg.Log,
		metrics: cfg.Metrics,
		handler: h,
		start:   cfg.Clock(),
		head:    make([]byte, 0, ws.HeaderMax+ws.ControlMax),
		inbox:   make(chan func(), cfg.Inbox),
		queued:  map[ID]uint64{},
		slow:    map[ID]int{},
	}
	c.siblings = []*Conns{c}
	c.Gate = admission.New(admission.Config{
		MaxConns: cfg.Conns, Unauthenticated: cfg.Unauthenticated, Handshakes: cfg.Handshakes,
		FailedAttempts: cfg.FailedAttempts, AcceptRate: cfg.AcceptRate, Proxies: cfg.Proxies, IsHandshake: c.isHandshake,
		TrustedProxies: cfg.TrustedProxies, Device: cfg.Device, Evict: c.evict,
		Clock: cfg.Clock, Log: cfg.Log, Drops: cfg.Metrics.drops, AcceptErrors: cfg.Metrics.acceptFail,
	})
	loop, err := poll.New(cfg.Poll, backendEvents{c})
	if err != nil {
		return nil, fmt.Errorf("conns: %w", err)
	}
	c.loop = loop
	c.buffers = loop.Buffers()
	c.inputs.buffers = c.buffers
	c.asm.Grow = c.buffers.Grow
	c.netConns = newNetConns(backendEvents{c}, loop.Wake, c.buffers)
	c.setTime(c.start)
	c.nextSweep, c.meter.began = c.start, c.start
	return c, nil
}

// setTime advances the time that the timers use.
func (c *Conns) setTime(t time.Time) {
	now := c.tickAt(t)
	if now-c.now > ticks(stallMin) {
		c.stallEnded = now
	}
	c.now = now
}

func (c *Conns) tickAt(t time.Time) tick { return tick(1).plus(tick(t.Sub(c.start) / tickLength)) }

// Poll waits up to the timeout for events, or forever if it is negative, and passes them to
// the handler. The caller then calls Flush to write what the handler has sent. An error is
// fatal.
func (c *Conns) Poll(timeout time.Duration) error {
	c.setTime(c.cfg.Clock())
	if c.resumeHeld() || len(c.inbox) > 0 {
		timeout = 0
	}
	if until, some := c.untilReport(); some && (timeout < 0 || until < timeout) {
		timeout = until
	}
	if until, some := c.untilSweep(); some && (timeout < 0 || until < timeout) {
		timeout = until
	}
	if err := c.loop.Wait(timeout); err != nil {
		return fmt.Errorf("conns: %w", err)
	}
	now := c.cfg.Clock()
	c.setTime(now)
	c.netConns.round()
	c.runInbox(now)
	c.Gate.CountMessages(now, c.counts.established)
	c.sweep(now)
	c.judgeCapacity(now)
	c.reportClosedInRound(now)
	c.countRound()
	return nil
}

// Backlog returns the connections that wait to be read: see poll.Loop.Backlog.
func (c *Conns) Backlog() overload.Backlog { return c.loop.Backlog() }

// TakeWaited returns how long Poll has waited for events since the last call.
func (c *Conns) TakeWaited() time.Duration { return c.loop.TakeWaited() }

// More reports whether the next Poll has data to read at once.
func (c *Conns) More() bool { return c.loop.More() }

// inboxTime bounds how long a round runs posted calls. New connections arrive that way, and
// established ones must not wait for all of them.
const inboxTime = 10 * time.Millisecond

// runInbox runs posted calls in order. The rest, and any that they post, wait for the next
// round.
func (c *Conns) runInbox(begin time.Time) {
	for range len(c.inbox) {
		(<-c.inbox)()
		if c.cfg.Clock().Sub(begin) >= inboxTime {
			return
		}
	}
}

// Flush writes the queued output, with one system call for each connection.
func (c *Conns) Flush() {
	began := c.cfg.Clock()
	c.loop.Flush()
	c.netConns.flush()
	c.meter.writing += c.cfg.Clock().Sub(began)
}

// Post queues f to run on the loop, in order, and wakes the loop. It drops f and returns false
// if Config.Inbox calls are queued or the loop has stopped. Any goroutine may call it.
func (c *Conns) Post(f func()) bool {
	c.posting.RLock()
	defer c.posting.RUnlock()
	if c.stopped {
		return false
	}
	select {
	case c.inbox <- f:
		c.loop.Wake()
		return true
	default:
		c.metrics.drops.WithLabelValues(dropInbox).Inc()
		return false
	}
}

// Len is the number of connection slots in use, which includes handshakes and closing
// connections. Any goroutine may call it.
func (c *Conns) Len() int { return c.Gate.Slots() }

// StopAccepting closes the listeners and refuses further handshakes with 503. Any goroutine
// may call it. To drain, call StopAccepting, then Close for all of ListSome, then Poll and
// Flush until Len is 0 or time runs out, then Stop.
func (c *Conns) StopAccepting() error { return c.Gate.StopAccepting() }

// Cursor is a position in a pass over all connections. The zero value is the start.
type Cursor struct{ next [len(table{})]uint32 }

// ListSome continues a pass over the next n slots, and returns their open connections, the echo
// endpoint's included. A pass finds every connection that is open from its start to its end.
func (c *Conns) ListSome(at *Cursor, n int) (ids []ID, more bool) {
	for s := range c.table {
		side := &c.table[s]
		for ; at.next[s] < side.used; at.next[s]++ {
			if n == 0 {
				return ids, true
			}
			n--
			if r := side.records.At(at.next[s]); r.state == open {
				ids = append(ids, sideID(s, at.next[s], r))
			}
		}
	}
	return ids, false
}

// Stop closes everything at once and waits for the goroutines. The handler gets Closed for
// each open connection. Afterwards only Post, Upgrade and Echo may be called, and they refuse.
func (c *Conns) Stop() error {
	err := c.StopAccepting()
	c.posting.Lock()
	c.stopped = true
	c.posting.Unlock()
	for range len(c.inbox) {
		(<-c.inbox)()
	}
	for s := range c.table {
		side := &c.table[s]
		for i := range side.used {
			if r := side.records.At(i); r.state != free {
				c.release(sideID(s, i, r), r, ws.CloseGoingAway, context.Canceled)
			}
		}
	}
	c.reportClosed(math.MaxInt, math.MaxInt64)
	c.netConns.stop()
	return errors.Join(err, c.loop.Stop())
}
