package load

import (
	"slices"

	"github.com/rookery-im/rookery/bench/load/wire"
)

// dueRead is a message that a device is going to read.
type dueRead struct {
	at         int64
	conn, flow int
	order      uint64
}

// deferRead schedules the read of a message that a connection has just received.
func (e *Engine) deferRead(i, f int, order uint64, now int64) {
	e.book.AwaitRead(f, order)
	e.reads = append(e.reads, dueRead{now + int64(e.setup.ReadAfter), i, f, order})
	if !slices.Contains(e.reading[i], f) {
		e.reading[i] = append(e.reading[i], f)
	}
}

// retryReads schedules all unconfirmed reads of a device, because an error does not say which was refused.
func (e *Engine) retryReads(i int, now int64) {
	if c := &e.conns[i]; c.rereadAt <= now {
		c.rereadAt = now + int64(e.setup.ReadAfter)
		for _, f := range e.reading[i] {
			e.reads = append(e.reads, dueRead{at: c.rereadAt, conn: i, flow: f})
		}
	}
}

func (e *Engine) sendDueReads(now int64) {
	for ; len(e.reads) > 0 && e.reads[0].at <= now; e.reads = e.reads[1:] {
		r := e.reads[0]
		e.book.Read(r.flow, e.flows[r.flow].receiver(&e.conns[r.conn]), r.order)
		e.sendRead(r.conn, r.flow)
	}
}

// sendRead sends a device's read of a flow, unless a receipt covers it. A read has no answer, so
// a new connection repeats it.
func (e *Engine) sendRead(i, f int) {
	c, fl := &e.conns[i], &e.flows[f]
	order, due := e.book.UnconfirmedRead(f, fl.receiver(c))
	if !due || c.state != live {
		return
	}
	conversation := fl.user
	if fl.members > 0 {
		conversation = fl.to
	}
	c.usedAt = e.now()
	e.frames(i, 1)
	c.out = wire.AppendRead(c.out, e.users[conversation].name, order)
}
