package session

import (
	"github.com/rookery-im/rookery/internal/domain/frames"
	"github.com/rookery-im/rookery/internal/domain/limits"
	clientpb "github.com/rookery-im/rookery/proto/rookery/client/v1"
)

// output collects the frames for each session during a round of the loop, and
// sends them in few WebSocket messages.
type output struct {
	part
	dirty []*session
}

// write adds a frame to the message that goes out at the end of the round.
func (o *output) write(s *session, f *clientpb.ServerFrame) {
	o.begin(s)
	out, err := frames.Append(s.out, s.enc, f)
	o.commit(s, out, err)
}

// begin gives the session a buffer and marks it for the next flush.
func (o *output) begin(s *session) {
	if s.out == nil {
		s.out = o.g.pools.getBuffer()
	}
	if !s.dirty {
		s.dirty = true
		o.dirty = append(o.dirty, s)
	}
}

// commit stores the result of appending a frame to s.out.
func (o *output) commit(s *session, out []byte, err error) {
	if err != nil {
		// Only invalid UTF-8 causes this, and that is refused on input.
		o.log.Error("cannot encode a frame; closing the session", "err", err)
		o.g.close(s, CloseUnavailable, "internal")
		return
	}
	o.metrics.FramesOut.Inc()
	s.out = out
	if len(s.out) >= limits.PageBytes/4 {
		o.sendNow(s)
	}
}

// sendNow sends the frames written so far.
func (o *output) sendNow(s *session) {
	if len(s.out) > 0 {
		o.g.pacer.send(s)
		s.out = s.out[:0]
	}
}

// send queues frames in messages of up to limits.JoinedBytes, or of one larger frame. The connection
// writes all messages of a round together.
func (o *output) send(s *session, joined []byte) {
	for len(joined) > 0 {
		var message []byte
		message, joined = frames.Cut(joined, s.enc, limits.JoinedBytes)
		o.conns.Send(s.conn, message)
	}
}

// recycle returns the session's buffer to the pool.
func (o *output) recycle(s *session) {
	if s.out != nil {
		o.g.pools.putBuffer(s.out)
	}
	s.out = nil
}

// flush sends everything that was written in this round.
func (o *output) flush() {
	for i, s := range o.dirty {
		s.dirty = false
		o.sendNow(s)
		o.recycle(s)
		o.dirty[i] = nil
	}
	o.dirty = o.dirty[:0]
}

// writeOrDrop writes a best-effort frame unless much is queued. Typing and signals from other
// users must not get a device disconnected as a slow consumer.
func (o *output) writeOrDrop(s *session, f *clientpb.ServerFrame) {
	if o.conns.Pending(s.conn)+len(s.out) > o.cfg.HighWater/4 {
		o.metrics.DroppedEvents.Inc()
		return
	}
	o.write(s, f)
}
