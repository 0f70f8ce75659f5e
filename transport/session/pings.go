package session

import (
	"math"

	"github.com/rookery-im/rookery/internal/domain/frames"
)

// pings answers ping frames. A browser cannot see WebSocket pings, so it sends such a frame at every heartbeat.
//
// A hibernated session gets its pong without waking, and is charged nothing. That holds for one ping in each
// period of idleSweeps. A second one wakes the session, so the rate limits apply to a flood.
type pings struct {
	part
	pong []byte // reused
}

// period numbers the current period. It wraps around, and is never the 0 of a new record.
func (p *pings) period() uint8 { return uint8(p.g.table.sweeps/idleSweeps%math.MaxUint8) + 1 }

// heartbeatOf returns the record of a hibernated session and the ping's ref, if the message is a heartbeat. Otherwise it returns nil.
func (p *pings) heartbeatOf(conn uint64, enc frames.Encoding, message []byte) (r *hibernated, ref uint32) {
	if p.g.table.byConn[conn] != nil {
		return nil, 0
	}
	ref, isPing := p.g.decoder.LonePing(enc, message)
	if !isPing {
		return nil, 0
	}
	if r = p.recordOf(conn); r == nil || r.enc != enc || r.pinged == p.period() {
		return nil, 0
	}
	return r, ref
}

// recordOf returns the record of a hibernated session, or nil. The connection notes the record's number,
// because with a million sessions the index took a tenth of the node's CPU, in cache misses.
func (p *pings) recordOf(conn uint64) *hibernated {
	var note *uint32
	if pinger := p.g.pacer.pinger; pinger != nil {
		note = pinger.Note(conn)
	}
	set := p.g.table.hibernated
	if note == nil {
		return set.record(conn)
	}

	if *note == 0 || set.records.At(*note).conn != conn { // the session has been awake since
		*note = set.find(conn)
	}
	if *note == 0 {
		return nil
	}
	return set.records.At(*note)
}

func (p *pings) answerHibernated(r *hibernated, ref uint32) {
	r.pinged = p.period()
	p.metrics.FramesIn.Inc()
	p.metrics.FramesOut.Inc()
	p.pong = frames.AppendPong(p.pong[:0], r.enc, ref)
	p.conns.Send(r.conn, p.pong)
	p.postponeOwn(r.conn)
}

func (p *pings) answer(s *session, ref uint32) {
	p.g.output.begin(s)
	p.g.output.commit(s, frames.AppendPong(s.out, s.enc, ref), nil)
	p.postponeOwn(s.conn)
}

func (p *pings) postponeOwn(conn uint64) {
	if pinger := p.g.pacer.pinger; pinger != nil {
		pinger.PostponePing(conn)
	}
}
