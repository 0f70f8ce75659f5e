package poll

import (
	"errors"
	"io"

	"golang.org/x/sys/unix"
)

// Output waits as plaintext, and is encrypted only just before it is written. Records are
// numbered, so Discard could not drop them.
const (
	// sealMax is how much is encrypted at once. With the records' overhead it fits a pooled
	// buffer of 16 KiB.
	sealMax = plaintextMax - 512
	// sealsInARow replaces writesInARow, because each write is small.
	sealsInARow = 32
)

// tlsTable is a loop's TLS state.
type tlsTable struct {
	conns  []*TLS // by slot index; apart from the slots, which hold no pointer
	memory memoryConn
	plain  []byte // lent to the handler
}

// AttachTLS is Attach for a TLS connection. Write and the handler deal in plaintext, and Stats
// count the bytes on the wire.
func (l *Loop) AttachTLS(t *TLS) (ID, error) {
	id, err := l.Attach(t.fd)
	if err != nil {
		return 0, err
	}
	if l.tls.plain == nil {
		l.tls.plain = make([]byte, share+plaintextMax+1)
	}
	for len(l.tls.conns) <= int(id.Index()) {
		l.tls.conns = append(l.tls.conns, nil)
	}
	l.tls.conns[id.Index()], t.socket.Conn = t, &l.tls.memory
	s := l.get(id)
	s.flags |= encrypted
	l.listIfTLSEnded(id, s)
	return id, nil
}

// tlsEnd returns what has ended the input of a TLS connection, or nil.
func (l *Loop) tlsEnd(id ID, s *slot) error {
	if s.flags&encrypted == 0 {
		return nil
	}
	return l.tls.conns[id.Index()].err
}

// listIfTLSEnded has the next Wait report an end that was read earlier. The kernel will not.
func (l *Loop) listIfTLSEnded(id ID, s *slot) {
	if l.tlsEnd(id, s) != nil {
		l.list(id, s)
	}
}

// receiveTLS passes the application data in b to the handler. It makes one call, so no
// plaintext is left here if the handler pauses. An end behind that data then waits for Resume.
func (l *Loop) receiveTLS(id ID, s *slot, b []byte) {
	t := l.tls.conns[id.Index()]
	l.tls.memory.in = b
	n := t.decrypt(l.tls.plain, l.clock().Sub(l.start))
	l.tls.memory.in = nil
	if len(l.tls.memory.out) > 0 { // an alert, or the answer to a key update
		l.queueSealed(l.own(id))
		l.markDirty(id, s)
	}
	if n > 0 {
		l.handler.Data(id, l.tls.plain[:n])
	}
	if t.err != nil && l.get(id) != nil && s.flags&paused == 0 {
		l.gone(id, s, t.err)
	}
}

// queueSealed moves the records that crypto/tls has just written to the connection's queue.
func (l *Loop) queueSealed(s *slot) {
	if s.out == 0 {
		s.out = l.acquire()
	}
	q, records := &l.queues[s.out-1], l.tls.memory.out
	if cap(q.sealed)-len(q.sealed) < len(records) {
		q.sealed = l.bufs.Grow(q.sealed, len(records))
	}
	q.sealed = append(q.sealed, records...)
	l.queued += len(records)
	l.tls.memory.out = records[:0]
}

// seal returns the records to write next. If none are left, it encrypts the front of the queue.
func (l *Loop) seal(id ID, s *slot) (_ []byte, err error) {
	q := &l.queues[s.out-1]
	if len(q.sealed) > 0 {
		return q.sealed, nil
	}
	for left := sealMax; left > 0 && q.bytes > 0; {
		b := q.chunks[0][q.offset:]
		b = b[:min(len(b), left)]
		if _, err = l.tls.conns[id.Index()].conn.Write(b); err != nil {
			break
		}
		q.wrote(l.bufs, len(b))
		l.queued -= len(b)
		left -= len(b)
	}
	l.queueSealed(s)
	return q.sealed, err
}

// flushTLS is flush for a TLS connection.
func (l *Loop) flushTLS(id ID, s *slot) {
	var full bool
	var err error
	for i := 0; i < sealsInARow && !full && l.Pending(id) > 0; i++ {
		var records []byte
		if records, err = l.seal(id, s); err != nil {
			break
		}
		var n int
		n, err = unix.Write(int(s.fd), records)
		l.stats.Writes++
		l.dequeue(s, max(n, 0), len(records))
		full = n < len(records)
	}
	l.wrote(id, s, err, full)
}

// queueCloseNotify queues the alert that ends the output. crypto/tls writes it only once.
func (l *Loop) queueCloseNotify(id ID, s *slot) {
	_ = l.tls.conns[id.Index()].conn.CloseWrite() // a write to memory does not fail
	l.queueSealed(s)
}

// closeTLS makes one attempt to write the last alert. That is close_notify only if no output is
// dropped, so that the peer can tell a truncated stream.
func (l *Loop) closeTLS(id ID, s *slot) {
	if end := l.tlsEnd(id, s); l.Pending(id) == 0 && (end == nil || errors.Is(end, io.EOF)) {
		l.queueCloseNotify(id, s)
	}
	if s.out != 0 && len(l.queues[s.out-1].sealed) > 0 {
		_, _ = unix.Write(int(s.fd), l.queues[s.out-1].sealed)
	}
	l.tls.conns[id.Index()] = nil
}
