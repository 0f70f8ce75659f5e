package session

import (
	"net/netip"
	"strings"
	"time"

	"github.com/rookery-im/rookery/internal/domain/frames"
	"github.com/rookery-im/rookery/internal/domain/limits"
	"github.com/rookery-im/rookery/internal/domain/observe"
	"github.com/rookery-im/rookery/internal/slab"
)

// peer describes a connection's client for the operator's list of connections. Every session stores a peer, so the
// struct is kept small and free of pointers.
type peer struct {
	address [16]byte // zero on a Unix socket
	opened  uint32   // when the connection opened, as returned by env.seconds
	client  uint32   // the number of the client's name in clientNames
}

// seconds returns the number of seconds from the Gateway's start to its last reading of the clock.
func (e *env) seconds() uint32 { return uint32(e.at.Sub(e.start) / time.Second) }

func (e *env) newPeer(from netip.Addr) peer { return peer{address: from.As16(), opened: e.seconds()} }

// AppendConnection appends a description of an open connection, if the connection has a session. It wakes no session.
func (g *Gateway) AppendConnection(list []observe.Connection, conn uint64) []observe.Connection {
	if len(list) == 0 { // read the clock only once per batch
		g.readClock()
	}
	c, ok := g.table.describe(conn)
	if !ok {
		return list
	}
	c.UnsentBytes = g.conns.Pending(conn)
	return append(list, c)
}

// describe describes a session without waking it.
func (t *table) describe(conn uint64) (c observe.Connection, ok bool) {
	if r := t.hibernated.record(conn); r != nil {
		return t.describePeer(r.peer, r.enc, t.hibernated.user(r), r.device), true
	}
	if s := t.byConn[conn]; s != nil {
		return t.describePeer(s.peer, s.enc, s.user, s.device), true
	}
	return c, false
}

func (t *table) describePeer(p peer, enc frames.Encoding, user string, device uint32) observe.Connection {
	c := observe.Connection{User: user, Device: device, Client: t.clients.name(p.client), Transport: "websocket", AgeSeconds: t.seconds() - p.opened}
	if p.address != [16]byte{} {
		c.Address = netip.AddrFrom16(p.address).Unmap()
	}
	if enc == frames.EventStream {
		c.Transport = "stream"
	}
	return c
}

// clientNames stores each distinct client name once, for as long as a session uses the name. Sessions refer to a name
// by its number; 0 means that the client gave no name.
type clientNames struct {
	numbers map[string]uint32
	entries slab.Slab[clientName]
}

type clientName struct {
	text     string
	sessions int
}

// otherClients is recorded instead of a new client name when the table already holds limits.ClientNames names.
const otherClients = "(other)"

// set records a peer's client name, truncated to limits.Client bytes.
func (c *clientNames) set(p *peer, name string) {
	c.release(p)
	if name = strings.ToValidUTF8(name[:min(len(name), limits.Client)], ""); name == "" {
		return
	}
	if c.numbers[name] == 0 && len(c.numbers) >= limits.ClientNames {
		name = otherClients
	}

	if p.client = c.numbers[name]; p.client == 0 {
		var entry *clientName
		p.client, entry = c.entries.Take()
		entry.text = strings.Clone(name) // copy the name, so that it does not keep a large frame in memory
		c.numbers[entry.text] = p.client
	}
	c.entries.At(p.client).sessions++
}

func (c *clientNames) release(p *peer) {
	if p.client == 0 {
		return
	}
	entry := c.entries.At(p.client)
	if entry.sessions--; entry.sessions == 0 {
		delete(c.numbers, entry.text)
		c.entries.Give(p.client)
	}
	p.client = 0
}

func (c *clientNames) name(number uint32) string {
	if number == 0 {
		return ""
	}
	return c.entries.At(number).text
}
