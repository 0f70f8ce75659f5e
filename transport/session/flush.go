package session

import (
	"slices"

	"github.com/rookery-im/rookery/internal/limits"
	clientpb "github.com/rookery-im/rookery/proto/rookery/client/v1"
	"github.com/rookery-im/rookery/transport/frames"
)

// write puts a frame into the message that goes out at the end of the round.
func (g *Gateway) write(s *session, f *clientpb.ServerFrame) {
	g.began(s)
	out, err := frames.Append(s.out, s.enc, f)
	g.wrote(s, out, err)
}

// began makes the session one that has something to send this round.
func (g *Gateway) began(s *session) {
	if s.out == nil {
		s.out = g.spare.buffer()
	}
	if !s.dirty {
		s.dirty = true
		g.dirty = append(g.dirty, s)
	}
}

// patience of a session since a time.
type patience struct {
	s     *session
	since int64
}

// beganLater is began for what may wait for company, see FlushHurried.
func (g *Gateway) beganLater(s *session) {
	if s.out == nil {
		s.out, s.patient = g.spare.buffer(), g.clock()
		g.patient = append(g.patient, patience{s, s.patient})
	}
}

func (g *Gateway) wrote(s *session, out []byte, err error) {
	if err != nil {
		// Only strings that are not UTF-8 do this, and they are refused on entry.
		g.log.Error("encode a frame", "err", err)
		g.close(s, CloseUnavailable, "internal")
		return
	}
	g.metrics.FramesOut.Inc()
	s.out = out
	if len(s.out) >= limits.PageBytes/4 {
		g.send1(s)
	}
}

// send1 sends what was written so far as one message.
func (g *Gateway) send1(s *session) {
	if len(s.out) > 0 {
		g.conns.Send(s.conn, s.out)
		s.out = s.out[:0]
	}
}

// receiptsAtOnce is for how many sessions a round writes what is in no hurry: hundreds may
// have come together while the node was behind, and who speaks next would wait for them all.
const receiptsAtOnce = 16

// Flush sends what was written; of receipts alone only some, see Due.
func (g *Gateway) Flush() { g.flush(receiptsAtOnce) }

// Patient says whether there is something that FlushHurried might leave.
func (g *Gateway) Patient() bool { return g.served < len(g.patient) }

// FlushHurried is for a round behind which others wait already: receipts that are all that a
// session has to say are left to go with its next frame, for limits.ReceiptDelay at most. So
// a node that has much to do writes less, and messages come first.
func (g *Gateway) FlushHurried() { g.flush(0) }

// servePatient has those written to that have waited for long enough, and some at least.
func (g *Gateway) servePatient(some int) {
	g.look()
	for late := g.clock() - limits.ReceiptDelay.Microseconds(); g.Patient(); g.served++ {
		p := g.patient[g.served]
		if p.s.out == nil || p.s.dirty || p.s.patient != p.since {
			continue // it has found company
		}
		if some--; some < 0 && p.since > late {
			break
		}
		g.began(p.s)
	}
	if g.served > len(g.patient)/2 {
		g.patient, g.served = slices.Delete(g.patient, 0, g.served), 0
	}
}

func (g *Gateway) flush(patient int) {
	if g.Patient() {
		g.servePatient(patient)
	}
	g.nod()
	g.wake()
	g.repeatCursors()
	g.renew()
	for i, s := range g.dirty {
		s.dirty, s.patient = false, 0
		g.send1(s)
		g.recycle(s)
		g.dirty[i] = nil
	}
	g.dirty = g.dirty[:0]
}

// recycle takes the session's buffer back.
func (g *Gateway) recycle(s *session) {
	if s.out != nil {
		g.spare.keepBuffer(s.out)
	}
	s.out = nil
}
