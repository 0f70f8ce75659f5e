package admission

import (
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/rookery-im/rookery/internal/domain/limits"
	"github.com/rookery-im/rookery/transport/internal/address"
)

// decayTime is how long a score of Config.FailedAttempts takes to decay to zero.
const decayTime = 32 * time.Second

// helloGrace is how long a connection that has not authenticated is safe from eviction.
const helloGrace = limits.TarpitDelay

// clientTable counts, for each client, the handshakes in progress, the
// unauthenticated connections, and a failure score that decays. Clients that
// authenticate add nothing to the score, however many share an address.
type clientTable struct {
	cfg Config // immutable

	mu      sync.Mutex
	byID    map[clientID]Ticket
	entries []client // indexed by Ticket-1, so that a connection's record needs no pointer
	free    []Ticket
	idle    []Ticket // entries kept only for their score
}

// clientID is an address, or a device that has shown a valid token. The zero value is a
// client without an address, which is not limited.
type clientID struct {
	addr   netip.Addr
	device string
}

func byAddress(a netip.Addr) clientID { return clientID{addr: clientKey(a)} }

type client struct {
	id                          clientID
	unauthenticated, handshakes int
	waiting                     []waitingConn // the unauthenticated that were not evicted, oldest first
	score                       float64
	at                          time.Time // of score
	listed                      bool      // in clientTable.idle
}

type waitingConn struct {
	conn  uint64
	since time.Time
}

func (c *client) conns() int { return c.handshakes + c.unauthenticated }

func newClientTable(cfg Config) *clientTable {
	return &clientTable{cfg: cfg, byID: map[clientID]Ticket{}}
}

// clientKey is the address that a client is counted under.
func clientKey(a netip.Addr) netip.Addr { return address.ClientPrefix(a).Addr() }

// begin counts a handshake, or returns false if the client has too many. To make room it may
// choose the client's oldest unauthenticated connection, which the caller must then evict.
func (ct *clientTable) begin(id clientID) (t Ticket, evict uint64, ok bool) {
	if id == (clientID{}) {
		return 0, 0, true
	}
	most := ct.cfg.Unauthenticated
	if id.device != "" {
		most = limits.UnauthenticatedPerDevice
	}
	ct.mu.Lock()
	defer ct.mu.Unlock()
	t = ct.ticketLocked(id)
	c := &ct.entries[t-1]
	switch {
	case c.handshakes >= ct.cfg.Handshakes:
		return 0, 0, false
	case c.handshakes+len(c.waiting) < most:
	case len(c.waiting) == 0 || ct.cfg.Clock().Sub(c.waiting[0].since) < helloGrace:
		return 0, 0, false
	default:
		evict, c.waiting = c.waiting[0].conn, c.waiting[1:]
	}
	c.handshakes++
	return t, evict, true
}

// opened turns a handshake into an unauthenticated connection.
func (ct *clientTable) opened(t Ticket, conn uint64) {
	if t != 0 {
		ct.mu.Lock()
		defer ct.mu.Unlock()
		c := &ct.entries[t-1]
		c.waiting = append(c.waiting, waitingConn{conn, ct.cfg.Clock()})
		ct.updateLocked(t, -1, +1, 0)
	}
}

// settle stops counting a connection.
func (ct *clientTable) settle(t Ticket, conn uint64) {
	if t != 0 {
		ct.mu.Lock()
		defer ct.mu.Unlock()
		c := &ct.entries[t-1]
		if i := slices.IndexFunc(c.waiting, func(w waitingConn) bool { return w.conn == conn }); i >= 0 {
			c.waiting = slices.Delete(c.waiting, i, i+1)
		}
		ct.updateLocked(t, 0, -1, 0)
	}
}

// addrOf returns the address of a ticket's client. It is invalid for one that is counted as a device.
func (ct *clientTable) addrOf(t Ticket) netip.Addr {
	ct.mu.Lock()
	defer ct.mu.Unlock()
	return ct.entries[t-1].id.addr
}

func (ct *clientTable) isThrottled(id clientID) bool {
	ct.mu.Lock()
	defer ct.mu.Unlock()
	t := ct.byID[id]
	return t != 0 && ct.scoreLocked(&ct.entries[t-1]) >= float64(ct.cfg.FailedAttempts)
}

// penalize adds to the score of a client.
func (ct *clientTable) penalize(id clientID, failures float64) {
	if id != (clientID{}) {
		ct.mu.Lock()
		defer ct.mu.Unlock()
		ct.updateLocked(ct.ticketLocked(id), 0, 0, failures)
	}
}

// update adds to the counts of a ticket's client.
func (ct *clientTable) update(t Ticket, handshakes int, failures float64) {
	if t != 0 {
		ct.mu.Lock()
		defer ct.mu.Unlock()
		ct.updateLocked(t, handshakes, 0, failures)
	}
}

func (ct *clientTable) updateLocked(t Ticket, handshakes, unauthenticated int, failures float64) {
	c := &ct.entries[t-1]
	c.handshakes += handshakes
	c.unauthenticated += unauthenticated
	// The cap keeps an address that carried on from being locked out for hours.
	c.score = min(ct.scoreLocked(c)+failures, 2*float64(ct.cfg.FailedAttempts))
	switch {
	case c.conns() > 0 || c.listed:
	case c.score > 0:
		c.listed = true
		ct.idle = append(ct.idle, t)
	default:
		ct.freeLocked(t)
	}
}

// scoreLocked applies the decay and returns the score.
func (ct *clientTable) scoreLocked(c *client) float64 {
	now := ct.cfg.Clock()
	decay := max(0, now.Sub(c.at).Seconds()) * float64(ct.cfg.FailedAttempts) / decayTime.Seconds()
	c.score, c.at = max(0, c.score-decay), now
	return c.score
}

// ticketLocked finds or creates the entry of a client.
func (ct *clientTable) ticketLocked(id clientID) Ticket {
	ct.expireLocked()
	t := ct.byID[id]
	if t != 0 {
		return t
	}
	if n := len(ct.free); n > 0 {
		t, ct.free = ct.free[n-1], ct.free[:n-1]
	} else {
		ct.entries = append(ct.entries, client{})
		t = Ticket(len(ct.entries))
	}
	ct.entries[t-1].id, ct.byID[id] = id, t
	return t
}

// expireLocked checks two idle entries, so that they expire faster than they are created.
func (ct *clientTable) expireLocked() {
	for range min(2, len(ct.idle)) {
		t := ct.idle[0]
		ct.idle = ct.idle[1:]
		switch c := &ct.entries[t-1]; {
		case c.conns() > 0:
			c.listed = false
		case ct.scoreLocked(c) == 0 || len(ct.idle) >= limits.PenalizedAddresses:
			ct.freeLocked(t)
		default:
			ct.idle = append(ct.idle, t)
		}
	}
}

func (ct *clientTable) freeLocked(t Ticket) {
	delete(ct.byID, ct.entries[t-1].id)
	ct.entries[t-1] = client{}
	ct.free = append(ct.free, t)
}
