package poll

import (
	"os"

	"golang.org/x/sys/unix"
)

// Write copies head and body into the output as one unit. It returns the bytes now queued, or
// 0 if the connection has gone.
func (l *Loop) Write(id ID, head, body []byte) int {
	s := l.get(id)
	if s == nil || s.flags&finished != 0 {
		return 0
	}
	if s.out == 0 {
		s.out = l.acquire()
	}
	q := &l.queues[s.out-1]
	q.add(l.bufs, head, body)
	l.queued += len(head) + len(body)
	l.markDirty(id, s)
	return q.pending()
}

// Pending is how many bytes wait to be written.
func (l *Loop) Pending(id ID) int {
	if s := l.get(id); s != nil && s.out != 0 {
		return l.queues[s.out-1].pending()
	}
	return 0
}

// Discard drops every queued unit of which nothing was written yet.
func (l *Loop) Discard(id ID) {
	if s := l.own(id); s != nil && s.out != 0 {
		if q := &l.queues[s.out-1]; q.bytes > 0 {
			l.queued -= q.bytes
			q.discard(l.bufs)
			l.queued += q.bytes
		}
	}
}

// markDirty lists the connection for the next Flush. A blocked one waits for EPOLLOUT instead.
func (l *Loop) markDirty(id ID, s *slot) {
	if s.flags&(dirty|blocked) == 0 {
		s.flags |= dirty
		l.dirty = append(l.dirty, id.Index())
	}
}

// Flush writes each connection's queued output. What handlers queue meanwhile is left for the
// next Flush. With Config.Helped connections or more, it returns while a second goroutine
// writes. Those bytes count as pending until the next Flush reports them, and Wait returns so
// that it can.
func (l *Loop) Flush() {
	l.reportBatch()
	n := len(l.dirty)
	if l.batch.writer != nil && n >= l.offloadFrom {
		if l.gather(n); len(l.batch.writes) > 0 { // complete would not take an empty batch back
			l.batch.writer.signal()
		}
	}
	for k := range n {
		if id, s := l.dirtyAt(l.dirty[k]); s != nil && s.flags&batched == 0 {
			s.flags &^= dirty
			l.flush(id, s)
		}
	}
	l.dirty = l.dirty[:copy(l.dirty, l.dirty[n:])]
	if l.mux != nil {
		l.flushMux()
	}
}

// dirtyAt returns a listed connection if it still has output. A reused slot has no dirty flag,
// or is listed again.
func (l *Loop) dirtyAt(index uint32) (ID, *slot) {
	id, held := l.slots.At(index)
	if !held {
		return id, nil
	}
	s := l.conns.At(index)
	if s.flags&dirty == 0 {
		return id, nil
	}
	if s.out == 0 || s.flags&finished != 0 {
		s.flags &^= dirty
		return id, nil
	}
	return id, s
}

// dequeue removes the n bytes that the kernel accepted of a write.
func (l *Loop) dequeue(s *slot, n, of int) {
	l.stats.Written += uint64(n)
	if n < of {
		l.stats.ShortOut++
	}
	l.queued -= n
	if s.flags&encrypted != 0 {
		l.queues[s.out-1].wroteSealed(l.bufs, n)
	} else if n > 0 {
		l.queues[s.out-1].wrote(l.bufs, n)
	}
}

func (l *Loop) flush(id ID, s *slot) {
	if s.out == 0 || s.flags&finished != 0 {
		return
	}
	if s.flags&encrypted != 0 {
		l.flushTLS(id, s)
		return
	}
	q := &l.queues[s.out-1]
	full, err := q.bytes == 0, error(nil)
	for range writesInARow {
		if q.bytes == 0 || full {
			break
		}
		var n, total int
		l.vector, total = q.vector(l.vector)
		n, err = l.send(int(s.fd), l.vector)
		l.stats.Writes++
		if err == unix.EINTR {
			continue
		}
		l.dequeue(s, max(n, 0), total)
		full = n < total
	}
	clear(l.vector)
	l.wrote(id, s, err, full)
}

// wrote handles the result of a write; full means that the send buffer is full.
func (l *Loop) wrote(id ID, s *slot, err error, full bool) {
	if err == unix.EINTR {
		full = false
	} else if err != nil && err != unix.EAGAIN {
		l.gone(id, s, os.NewSyscallError("write", err))
		return
	}
	left, awaited := l.queues[s.out-1].pending(), slotFlags(0)
	switch {
	case left == 0:
		l.release(s)
		if s.flags&halfClosing != 0 {
			_ = unix.Shutdown(int(s.fd), unix.SHUT_WR) // as in Shutdown
		}
	case full:
		awaited = blocked
	}
	if s.flags&blocked != awaited {
		s.flags ^= blocked
		l.watch(id, s)
	}
	if left > 0 && !full && l.get(id) == s && s.flags&finished == 0 {
		l.markDirty(id, s) // the socket is still writable, so no event will come
	}
	if s := l.get(id); s != nil && s.flags&finished == 0 {
		l.handler.Wrote(id, left)
	}
}

func (l *Loop) send(fd int, pieces [][]byte) (int, error) {
	if fd < 0 {
		return l.mux.write(uint32(^fd), pieces), nil
	}
	if len(pieces) == 1 {
		return unix.Write(fd, pieces[0])
	}
	return unix.Writev(fd, pieces)
}

func (l *Loop) acquire() uint32 {
	if n := len(l.spare); n > 0 {
		i := l.spare[n-1]
		l.spare = l.spare[:n-1]
		l.needed = max(l.needed, len(l.queues)-len(l.spare))
		return i + 1
	}
	l.queues = append(l.queues, queue{})
	l.needed = len(l.queues)
	return uint32(len(l.queues))
}

// Trim frees memory that only a burst needed. The queues go if all are empty and most were
// unused since the last call, since their small slices would pin whole pages.
func (l *Loop) Trim() {
	l.bufs.Trim()
	if len(l.spare) == len(l.queues) && len(l.batch.writes) == 0 && 2*l.needed < len(l.queues) {
		l.queues, l.spare, l.batch.writes = nil, nil, nil
	}
	l.needed = 0
}

func (l *Loop) release(s *slot) {
	q := &l.queues[s.out-1]
	l.queued -= q.pending()
	q.wroteSealed(l.bufs, len(q.sealed))
	q.reset(l.bufs)
	l.spare = append(l.spare, s.out-1)
	s.out = 0
}
