package peer

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	peerpb "github.com/rookery-im/rookery/proto/rookery/peer/v1"
)

// Reasons why a message is rejected or a stream ends.
var (
	// ErrFull means that too many messages await the peer's acknowledgement.
	ErrFull = errors.New("peer: the queue to the other node is full")
	// ErrTooLarge means that a message exceeds Limits.Body.
	ErrTooLarge = errors.New("peer: message too large")
	// ErrUnknown means that the node is not a peer.
	ErrUnknown = errors.New("peer: unknown node")
	// ErrOutdated means that the peer does not support the active feature level.
	ErrOutdated = errors.New("peer: the other node does not support the cluster's feature level")
	// ErrStale means that the other end is an earlier incarnation of that node.
	ErrStale = errors.New("peer: an earlier incarnation")
	// errSeries means that the peer has lost its receive state.
	errSeries = errors.New("peer: a new series begins")
	// ErrNumber means that the two ends disagree about frame numbers.
	ErrNumber = errors.New("peer: unexpected frame number")
)

// epoch identifies a peer's receive state: the peer's incarnation, and a number that
// rises whenever the peer forgets this node.
type epoch struct{ incarnation, memory uint64 }

func (l epoch) compare(m epoch) int {
	return cmp.Or(cmp.Compare(l.incarnation, m.incarnation), cmp.Compare(l.memory, m.memory))
}

// sender is the queue towards one peer. It is pure and single-threaded.
//
// Both ends count the frames of a series. A series belongs to one epoch of the peer:
// when the peer restarts or forgets this node, the next series begins.
//
// Its invariants: unacked holds the frames base+1 to base+len(unacked), of which
// the first written were given to the present stream; size sums up their bodies.
type sender struct {
	limits Limits

	series  uint64 // higher than any before to the same node
	remote  epoch  // the peer's; zero before its first welcome
	base    uint64 // last number acknowledged
	unacked [][]byte
	written int
	size    int

	unreliable     [][]byte
	unreliableSize int
	open           bool // between a welcome and the end of its stream
}

// put queues a reliable message without copying it.
func (s *sender) put(body []byte) error {
	if len(body) > s.limits.Body {
		return fmt.Errorf("%w: %d bytes", ErrTooLarge, len(body))
	}
	if len(s.unacked) >= s.limits.Frames || s.size+len(body) > s.limits.Bytes {
		return ErrFull
	}
	s.unacked = append(s.unacked, body)
	s.size += len(body)
	return nil
}

// putUnreliable queues an unreliable message. It drops the message and returns false
// if no stream is open or the queue is full.
func (s *sender) putUnreliable(body []byte) bool {
	if !s.open || len(body) > s.limits.Body || len(s.unreliable) >= s.limits.Frames || s.unreliableSize+len(body) > s.limits.UnreliableBytes {
		return false
	}
	s.unreliable = append(s.unreliable, body)
	s.unreliableSize += len(body)
	return true
}

// welcome begins a stream. If the peer's epoch has changed, it starts the series
// next(), returns the unacknowledged messages, which may or may not have arrived, and
// fails with errSeries. The next stream's greeting then names the new series.
func (s *sender) welcome(w *peerpb.Welcome, next func() uint64) (lost [][]byte, err error) {
	remote := epoch{w.GetIncarnation(), w.GetMemory()}
	switch before := s.remote; {
	case remote.compare(before) < 0:
		return nil, fmt.Errorf("%w: %v after %v", ErrStale, remote, before)
	case before != epoch{} && before != remote:
		lost = s.unacked
		*s = sender{limits: s.limits, series: next(), remote: remote}
		return lost, errSeries
	}
	// The peer may have received any frame on an earlier stream.
	s.written = len(s.unacked)
	if err := s.acked(w.GetReceived()); err != nil {
		return nil, err
	}
	s.remote, s.written, s.open = remote, 0, true
	return nil, nil
}

// withdraw removes and returns the queued bodies that fail keep. It acts only before
// the first welcome: later the peer may know a body by its number.
func (s *sender) withdraw(keep func(body []byte) bool) (withdrawn [][]byte) {
	if s.remote != (epoch{}) {
		return nil
	}
	s.unacked = slices.DeleteFunc(s.unacked, func(body []byte) bool {
		if keep(body) {
			return false
		}
		withdrawn, s.size = append(withdrawn, body), s.size-len(body)
		return true
	})
	return withdrawn
}

// acked records that the peer has received all frames up to a number.
func (s *sender) acked(received uint64) error {
	if received < s.base || received-s.base > uint64(s.written) {
		return fmt.Errorf("%w: %d acknowledged, %d to %d were written", ErrNumber, received, s.base, s.base+uint64(s.written))
	}
	n := int(received - s.base)
	for i, body := range s.unacked[:n] {
		s.size -= len(body)
		s.unacked[i] = nil
	}
	s.unacked = s.unacked[n:]
	s.base, s.written = received, s.written-n
	if len(s.unacked) == 0 {
		s.unacked = nil // or the array grows at its end for ever
	}
	return nil
}

// take returns the next batch to write, or nil.
func (s *sender) take() *peerpb.Up {
	if !s.open || s.idle() {
		return nil
	}
	up, size, n := &peerpb.Up{}, 0, 0
	for ; n < len(s.unreliable) && size < s.limits.Batch; n++ {
		size += len(s.unreliable[n])
	}
	up.Loose, s.unreliable = s.unreliable[:n:n], s.unreliable[n:]
	s.unreliableSize -= size
	for ; s.written < len(s.unacked) && size < s.limits.Batch; s.written++ {
		body := s.unacked[s.written]
		size += len(body)
		up.Frames = append(up.Frames, &peerpb.Frame{Number: s.base + uint64(s.written) + 1, Body: body})
	}
	return up
}

func (s *sender) idle() bool { return s.written == len(s.unacked) && len(s.unreliable) == 0 }

// cut ends the stream. The next one writes the unacknowledged frames again.
func (s *sender) cut() {
	s.open, s.written = false, 0
	s.unreliable, s.unreliableSize = nil, 0
}

// receiver counts the frames from one peer. It is pure and single-threaded.
type receiver struct {
	incarnation, series uint64 // of the other node
	last                uint64 // last frame handed to the Handler
}

// greet begins a stream and returns the last frame already received.
func (r *receiver) greet(incarnation, series uint64) (received uint64, err error) {
	switch c := cmp.Or(cmp.Compare(incarnation, r.incarnation), cmp.Compare(series, r.series)); {
	case incarnation == 0 || series == 0 || c < 0:
		return 0, fmt.Errorf("%w: %d.%d after %d.%d", ErrStale, incarnation, series, r.incarnation, r.series)
	case c > 0:
		*r = receiver{incarnation: incarnation, series: series}
	}
	return r.last, nil
}

// fresh drops the frames already received, and checks that the rest follow without a
// gap.
func (r *receiver) fresh(frames []*peerpb.Frame) ([]*peerpb.Frame, error) {
	for len(frames) > 0 && frames[0].GetNumber() <= r.last {
		frames = frames[1:]
	}
	for i, f := range frames {
		if want := r.last + 1 + uint64(i); f.GetNumber() != want {
			return nil, fmt.Errorf("%w: %d where %d was due", ErrNumber, f.GetNumber(), want)
		}
	}
	return frames, nil
}

// took records that n fresh frames were handled.
func (r *receiver) took(n int) { r.last += uint64(n) }
