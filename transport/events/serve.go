package events

import (
	"errors"
	"net/http"
	"net/netip"
	"os"
	"strconv"
	"time"

	"github.com/rookery-im/rookery/internal/domain/fault"
	"github.com/rookery-im/rookery/internal/domain/frames"
	"github.com/rookery-im/rookery/internal/domain/limits"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
)

// pieceBytes is what is written under one deadline.
const pieceBytes = 16 << 10

// lastID is the highest that fits into a connection id. The next stream gets 1 again.
const lastID = 1<<(limits.ConnIndexBits+limits.ConnGenerationBits) - 1

// Serve requests a session and writes its events until it ends or the client has gone. If it
// returns a fault, there was no session and nothing was written.
func (s *Streams) Serve(w http.ResponseWriter, r *http.Request, from netip.Addr, hello Hello) *nodepb.Fault {
	if f := s.acquire(from); f != nil {
		return f
	}
	defer s.release(from)
	hello.From, hello.Client = from, r.UserAgent()
	st := newStream((s.ids.Add(1)-1)%lastID + 1)
	// finish runs first, so that a late begin finds the stream over.
	defer s.report(st, gone)
	defer st.finish()
	if !s.cfg.Post(func() { s.begin(st, hello) }) {
		s.cfg.Metrics.refused.WithLabelValues(refusedLoop).Inc()
		return fault.New(fault.Unavailable, "", "the node is overloaded")
	}
	if f := s.await(r, st); f != nil {
		s.cfg.Metrics.refused.WithLabelValues(endRefused).Inc()
		return f
	}
	// A peer that has vanished does not acknowledge the heartbeats.
	heartbeat, _ := st.times()
	s.cfg.Slots.SetUserTimeout(r, 2*heartbeat)
	end := newWriter(s, st, w, r).run()
	if end == endStuck {
		s.report(st, stuck)
	}
	s.cfg.Slots.SetUserTimeout(r, 0)
	s.cfg.Metrics.ended.WithLabelValues(end).Inc()
	s.cfg.Log.Debug("event stream ended", "user", hello.User, "device", hello.Device, "end", end)
	return nil
}

// await waits for the first event.
func (s *Streams) await(r *http.Request, st *stream) *nodepb.Fault {
	late := time.NewTimer(s.cfg.Beginning)
	defer late.Stop()
	for {
		started, e := st.began()
		switch {
		case started:
			return nil
		case e != nil:
			return e.fault()
		}
		select {
		case <-st.changed:
		case <-late.C:
			return fault.New(fault.Unavailable, "", "the request timed out")
		case <-r.Context().Done():
			return fault.New(fault.Unavailable, "", "the client has gone")
		}
	}
}

// writer is the goroutine's side of a stream.
type writer struct {
	s    *Streams
	st   *stream
	w    http.ResponseWriter
	ctl  *http.ResponseController
	done <-chan struct{} // the client has gone
}

func newWriter(s *Streams, st *stream, w http.ResponseWriter, r *http.Request) *writer {
	return &writer{s: s, st: st, w: w, ctl: http.NewResponseController(w), done: r.Context().Done()}
}

// run writes the stream and returns the metric label for how it ended.
func (w *writer) run() string {
	h := w.w.Header()
	h.Set("Content-Type", frames.MediaEventStream)
	h.Set("Cache-Control", "no-store")
	h.Set("X-Accel-Buffering", "no") // nginx would wait for more
	w.w.WriteHeader(http.StatusOK)
	code, err := w.stream()
	// The connection may serve further requests.
	_ = w.ctl.SetWriteDeadline(time.Time{})
	switch {
	case errors.Is(err, os.ErrDeadlineExceeded):
		return endStuck
	case err != nil:
		return endLost
	default:
		return strconv.Itoa(int(code))
	}
}

var errGone = errors.New("events: the client has gone")

// stream writes events as they are queued, and returns the session's close code.
func (w *writer) stream() (uint16, error) {
	beat, expiry := time.NewTimer(0), time.NewTimer(0) // set before they are waited for
	beat.Stop()
	expiry.Stop()
	defer beat.Stop()
	defer expiry.Stop()
	reported := false
	for {
		end, err := w.flush()
		if err != nil || end != nil {
			return end.closeCode(), err
		}
		heartbeat, expires := w.st.times()
		beat.Reset(heartbeat)
		if !reported && !expires.IsZero() {
			expiry.Reset(time.Until(expires))
		}
		select {
		case <-w.st.changed:
		case <-beat.C:
			if err := w.write(frames.AppendComment(nil)); err != nil {
				return 0, err
			}
			if err := w.push(); err != nil {
				return 0, err
			}
		case <-expiry.C:
			reported = true
			w.s.report(w.st, expired) // the loop ends it
		case <-w.done:
			return 0, errGone
		}
	}
}

func (e *ending) closeCode() uint16 {
	if e == nil {
		return 0
	}
	return e.code
}

// flush writes the queued events, and the close event if the stream is ending.
func (w *writer) flush() (*ending, error) {
	dirty := false
	for {
		b, end := w.st.take()
		switch {
		case b != nil:
			if err := w.write(b); err != nil {
				return nil, err
			}
			dirty = true
			if w.st.wrote(len(b), w.s.cfg.PendingLow) {
				w.s.report(w.st, drained)
			}
			continue
		case end != nil:
			last, err := frames.AppendClose(nil, end.code, end.reason)
			if err == nil {
				err = w.write(last)
			}
			if err == nil {
				err = w.push()
			}
			return end, err
		case dirty:
			return nil, w.push()
		default:
			return nil, nil
		}
	}
}

// write writes whole events in pieces, each with its own deadline.
func (w *writer) write(b []byte) error {
	for len(b) > 0 {
		n := min(len(b), pieceBytes)
		w.setDeadline()
		if _, err := w.w.Write(b[:n]); err != nil {
			return err
		}
		w.s.cfg.Metrics.bytes.Add(float64(n))
		b = b[n:]
	}
	return nil
}

// push flushes net/http's buffer.
func (w *writer) push() error {
	w.setDeadline()
	return w.ctl.Flush()
}

// setDeadline bounds the next write.
func (w *writer) setDeadline() {
	until := time.Now().Add(w.s.cfg.Slow)
	if end := w.st.lingering(); !end.IsZero() && end.Before(until) {
		until = end
	}
	// This fails only without a connection, and then no write can block.
	_ = w.ctl.SetWriteDeadline(until)
}
