package conns

import (
	"github.com/rookery-im/rookery/transport/ws"
)

// Send copies frames into the output as one WebSocket message, with the opcode of the
// connection's subprotocol. Flush writes it. If that would exceed Config.PendingMax, the
// connection is closed with 4001.
func (c *Conns) Send(id ID, frames []byte) {
	r := c.table.findOpen(id)
	if r == nil {
		return
	}
	if waiting := c.Pending(id); waiting > 0 && waiting+len(frames) > c.cfg.PendingMax {
		c.counts.messagesDropped++
		c.closeSlow(id, r)
		return
	}
	c.write(id, r, ws.AppendHeader(c.head[:0], r.protocol.Opcode(), len(frames)), frames)
}

// write queues a frame.
func (c *Conns) write(id ID, r *record, head, body []byte) {
	waiting := c.backend(id).Write(id, head, body)
	c.counts.frames++
	if waiting > queuedMin {
		c.chargeOutput(id, r)
	}
	if waiting > c.cfg.PendingLow {
		r.flags |= aboveLow
	}
	if waiting > c.cfg.PendingHigh && r.flags&pausedByPressure == 0 && r.state == open {
		c.counts.pausesByPressure++
		c.pause(id, r, pausedByPressure)
		r.slow, c.slow[id] = c.now, c.backend(id).Undelivered(id)
		c.table.schedule(id, c.now.after(c.cfg.Slow))
	} else if r.slow != never {
		c.slow[id] += len(head) + len(body)
	}
}

// minProgress is how much a slow consumer must read in each Config.Slow. It is small, because
// a mailbox takes a long time over a poor network.
const minProgress = 16 << 10

// checkProgress gives a slow consumer another period if it read enough in the last one.
func (c *Conns) checkProgress(id ID, r *record) {
	if r.slow == never || !r.slow.after(c.cfg.Slow).reached(c.now) {
		return
	}
	if left := c.backend(id).Undelivered(id); c.slow[id]-left >= minProgress {
		r.slow, c.slow[id] = c.now, left
	}
}

// wrote handles a backend's report that bytes were written.
func (c *Conns) wrote(id ID, left int) {
	r := c.table.find(id)
	if r == nil {
		return
	}
	if left == 0 {
		c.noteAllWritten(id, r)
	}
	if left <= queuedMin {
		c.unlistOutput(id, r)
	}
	if r.flags&aboveLow != 0 && left <= c.cfg.PendingLow {
		r.flags &^= aboveLow
		r.slow = never
		delete(c.slow, id)
		if r.flags&pausedByPressure != 0 {
			c.unpause(id, r, pausedByPressure)
		}
		if r.state == open && r.flags&isEcho == 0 {
			c.handler.Drained(id)
		}
	}
	c.advance(id, r)
}

func (c *Conns) closeSlow(id ID, r *record) {
	c.beginClose(id, r, closeInfo{code: ws.CloseSlow, reason: "slow consumer", err: ErrSlow, by: byServer})
}

// Pending is the number of bytes that wait to be written.
func (c *Conns) Pending(id ID) int { return c.backend(id).Pending(id) }
