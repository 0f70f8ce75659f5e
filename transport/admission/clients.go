package admission

import (
	"net/netip"
	"sync"
	"time"

	"github.com/rookery-im/rookery/internal/address"
	"github.com/rookery-im/rookery/internal/limits"
)

// decayTime is how long a score of Config.FailedAttempts takes to decay to zero.
const decayTime = 32 * time.Second

// clientTable counts, for each address, the handshakes in progress, the
// unauthenticated connections, and a failure score that decays. Clients that
// authenticate add nothing to the score, however many share an address.
type clientTable struct {
	cfg Config // immutable

	mu      sync.Mutex
	byAddr  map[netip.Addr]Ticket
	entries []client // indexed by Ticket-1, so that a connection's record needs no pointer
	free    []Ticket
	idle    []Ticket // entries kept only for their score
}

type client struct {
	addr                        netip.Addr
	unauthenticated, handshakes int
	score                       float64
	at                          time.Time // of score
	listed                      bool      // in clientTable.idle
}

func (c *client) conns() int { return c.handshakes + c.unauthenticated }

type verdict uint8

const (
	admitted  verdict = iota
	tooMany           // the address has too many handshakes or unauthenticated connections
	throttled         // its failure score is too high
)

func newClientTable(cfg Config) *clientTable {
	return &clientTable{cfg: cfg, byAddr: map[netip.Addr]Ticket{}}
}

// clientKey is the address that a client is counted under.
func clientKey(a netip.Addr) netip.Addr { return address.ClientPrefix(a).Addr() }

// begin counts a handshake. A client without an address is not limited.
func (ct *clientTable) begin(addr netip.Addr) (Ticket, verdict) {
	if !addr.IsValid() {
		return 0, admitted
	}
	ct.mu.Lock()
	defer ct.mu.Unlock()
	t := ct.ticketLocked(addr)
	c := &ct.entries[t-1]
	switch {
	case c.handshakes >= ct.cfg.Handshakes || c.conns() >= ct.cfg.Unauthenticated:
		return 0, tooMany
	case ct.scoreLocked(c) >= float64(ct.cfg.FailedAttempts):
		return 0, throttled
	}
	c.handshakes++
	return t, admitted
}

func (ct *clientTable) isThrottled(addr netip.Addr) bool {
	ct.mu.Lock()
	defer ct.mu.Unlock()
	t := ct.byAddr[clientKey(addr)]
	return t != 0 && ct.scoreLocked(&ct.entries[t-1]) >= float64(ct.cfg.FailedAttempts)
}

// penalize adds to the score of an address.
func (ct *clientTable) penalize(addr netip.Addr, failures float64) {
	if addr.IsValid() {
		ct.mu.Lock()
		defer ct.mu.Unlock()
		ct.updateLocked(ct.ticketLocked(addr), 0, 0, failures)
	}
}

// update adds to the counts of a ticket's address.
func (ct *clientTable) update(t Ticket, handshakes, unauthenticated int, failures float64) {
	if t != 0 {
		ct.mu.Lock()
		defer ct.mu.Unlock()
		ct.updateLocked(t, handshakes, unauthenticated, failures)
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

// ticketLocked finds or creates the entry of an address.
func (ct *clientTable) ticketLocked(addr netip.Addr) Ticket {
	ct.expireLocked()
	addr = clientKey(addr)
	t := ct.byAddr[addr]
	if t != 0 {
		return t
	}
	if n := len(ct.free); n > 0 {
		t, ct.free = ct.free[n-1], ct.free[:n-1]
	} else {
		ct.entries = append(ct.entries, client{})
		t = Ticket(len(ct.entries))
	}
	ct.entries[t-1].addr, ct.byAddr[addr] = addr, t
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
	delete(ct.byAddr, ct.entries[t-1].addr)
	ct.entries[t-1] = client{}
	ct.free = append(ct.free, t)
}
