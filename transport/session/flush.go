package session

import (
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

// Flush sends what was written.
func (g *Gateway) Flush() {
	g.nod()
	g.wake()
	g.repeatCursors()
	g.renew()
	for i, s := range g.dirty {
		s.dirty = false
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
