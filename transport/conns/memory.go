package conns

import (
	"github.com/rookery-im/rookery/transport/poll"
	"github.com/rookery-im/rookery/transport/ws"
)

// Each connection's memory is bounded, and so is their number, but the product would exceed
// the machine. So there are also limits for all connections together. Above them, the
// connections that have held memory longest are closed. A normal client holds it only briefly,
// and an evicted attacker has to start again.

// queuedMin is the output that a connection may have without being listed for eviction.
const queuedMin = 8 << 10

// evictionList is a FIFO of connections with lazy removal.
type evictionList struct {
	entries []listEntry
	serial  uint64
}

// listEntry is stale once its connection has another serial number.
type listEntry struct {
	id     ID
	serial uint64
}

// add appends the connection and returns its serial number.
func (q *evictionList) add(id ID) uint64 {
	q.serial++
	q.entries = append(q.entries, listEntry{id, q.serial})
	return q.serial
}

// pop removes and returns the oldest live entry.
func (q *evictionList) pop(live func(listEntry) bool) (ID, bool) {
	for i, p := range q.entries {
		if live(p) {
			q.entries = q.entries[i+1:]
			return p.id, true
		}
	}
	q.entries = nil
	return 0, false
}

// compact drops the stale entries once they outnumber the live ones.
func (q *evictionList) compact(liveCount int, live func(listEntry) bool) {
	if len(q.entries) < 1024+2*liveCount {
		return
	}
	kept := make([]listEntry, 0, liveCount)
	for _, p := range q.entries {
		if live(p) {
			kept = append(kept, p)
		}
	}
	q.entries = kept
}

// input is what is buffered from a connection: a partial message, and bytes that were read
// before a pause.
type input struct {
	assembly []byte
	held     []byte
	counted  int    // capacity of both, as counted in inputs.bytes
	serial   uint64 // serial number in Conns.readers, or 0
}

// inputs holds the input of the connections that have any.
type inputs struct {
	all     []input
	free    []uint32
	bytes   int // held by all of them
	buffers *poll.Buffers
}

func (p *inputs) len() int { return len(p.all) - len(p.free) }

// of returns the connection's input, and creates it if necessary.
func (p *inputs) of(r *record) *input {
	if r.input == 0 {
		if n := len(p.free); n > 0 {
			r.input, p.free = p.free[n-1], p.free[:n-1]
		} else {
			p.all = append(p.all, input{})
			r.input = uint32(len(p.all))
		}
	}
	return &p.all[r.input-1]
}

func (p *inputs) release(r *record) {
	if r.input == 0 {
		return
	}
	in := p.of(r)
	p.buffers.Put(in.assembly)
	p.buffers.Put(in.held)
	p.bytes -= in.counted
	*in = input{}
	p.free, r.input = append(p.free, r.input), 0
}

// chargeInput counts the connection's buffered input, and evicts above Config.Unfinished.
func (c *Conns) chargeInput(id ID, r *record) {
	in := c.inputs.of(r)
	size := cap(in.assembly) + cap(in.held)
	c.inputs.bytes += size - in.counted
	in.counted = size
	if in.serial == 0 {
		in.serial = c.readers.add(id)
		c.readers.compact(c.inputs.len(), c.holdsInput)
	}
	for c.inputs.bytes > c.cfg.Unfinished {
		oldest, some := c.readers.pop(c.holdsInput)
		if !some {
			return
		}
		c.evictInput(oldest)
	}
}

func (c *Conns) holdsInput(p listEntry) bool {
	r := c.table.find(p.id)
	return r != nil && r.input != 0 && c.inputs.of(r).serial == p.serial
}

func (c *Conns) evictInput(id ID) {
	r := c.table.find(id)
	c.counts.evicted++
	if r.state == open {
		c.beginClose(id, r, closeInfo{code: ws.CloseTryLater, reason: "overloaded", err: ErrEvicted, by: byServer})
	}
	c.peerIsDone(id, r) // its close frame would be behind the rest of the message
	c.inputs.release(r)
}

// chargeOutput lists a connection with much output, and evicts above Config.Unread.
func (c *Conns) chargeOutput(id ID, r *record) {
	if r.flags&isQueued == 0 {
		r.flags |= isQueued
		c.queued[id] = c.writers.add(id)
		c.writers.compact(len(c.queued), c.holdsOutput)
	}
	for c.loop.Queued()+c.netConns.queued > c.cfg.Unread {
		longest, some := c.writers.pop(c.holdsOutput)
		if !some {
			return
		}
		w := c.table.find(longest)
		c.unlistOutput(longest, w)
		if w.state == open {
			c.counts.evicted++
			c.closeSlow(longest, w)
		}
	}
}

func (c *Conns) holdsOutput(p listEntry) bool {
	return c.queued[p.id] == p.serial && c.table.find(p.id) != nil
}

func (c *Conns) unlistOutput(id ID, r *record) {
	if r.flags&isQueued != 0 {
		r.flags &^= isQueued
		delete(c.queued, id)
	}
}
