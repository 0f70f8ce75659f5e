package events

import (
	"net/netip"
	"sync"
	"sync/atomic"
	"time"

	"github.com/rookery-im/rookery/internal/domain/fault"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	"github.com/rookery-im/rookery/transport/internal/address"
)

// Close codes, as docs/protocol.md lists them.
const (
	closeLost            = 1006
	closeTryLater        = 1013
	closeSlow            = 4001
	closeMalformed       = 4100
	closeUnauthenticated = 4101
	closeUnlinked        = 4103
)

// Streams is every event stream of a loop. Send, Pending, Admit, Close and
// Round belong to the loop; Serve is for any goroutine.
type Streams struct {
	// Immutable.
	cfg Config

	// Owned by the loop.
	byID   map[uint64]*stream
	closed []closedStream // streams for which Closed is due

	// Shared.
	ids     atomic.Uint64
	mu      sync.Mutex
	reports []report
	open    int
	from    map[netip.Addr]int
}

type closedStream struct {
	id uint64
	ending
}

// report is what the goroutine of a stream tells the loop.
type report struct {
	st   *stream
	kind kind
}

type kind uint8

const (
	drained kind = iota
	expired
	stuck
	gone
)

// New makes Streams.
func New(cfg Config) (*Streams, error) {
	if err := cfg.Validate(); err != nil {
		return nil, err
	}
	return &Streams{cfg: cfg.withDefaults(), byID: map[uint64]*stream{}, from: map[netip.Addr]int{}}, nil
}

// Send queues events. The data is copied.
func (s *Streams) Send(id uint64, data []byte) {
	st := s.byID[id]
	if st == nil {
		return
	}
	if !st.put(data, s.cfg.PendingLow, s.cfg.PendingMax) {
		s.Close(id, closeSlow, "slow consumer")
	}
}

// Pending is how many bytes wait to be written.
func (s *Streams) Pending(id uint64) int {
	if st := s.byID[id]; st != nil {
		return st.pending()
	}
	return 0
}

// Admit sets the heartbeat interval, and when the stream's token expires.
func (s *Streams) Admit(id uint64, heartbeat time.Duration, expires time.Time) {
	if st := s.byID[id]; st != nil {
		st.admit(heartbeat, expires)
	}
}

// Close ends the stream with an event that gives the reason. Queued events are written first,
// unless the client is too slow.
func (s *Streams) Close(id uint64, code uint16, reason string) {
	st := s.byID[id]
	if st == nil {
		return
	}
	st.end(&ending{code, reason}, time.Now().Add(s.cfg.Linger))
	delete(s.byID, id)
	s.closed = append(s.closed, closedStream{id, ending{code, reason}})
	s.cfg.Post(func() {}) // wakes the loop; if its inbox is full it is awake already
}

// IDs returns those of all streams.
func (s *Streams) IDs() []uint64 {
	ids := make([]uint64, 0, len(s.byID))
	for id := range s.byID {
		ids = append(ids, id)
	}
	return ids
}

// Round handles the goroutines' reports and calls Sessions.Closed.
func (s *Streams) Round() {
	s.mu.Lock()
	reports := s.reports
	s.reports = nil
	s.mu.Unlock()
	for _, r := range reports {
		if s.byID[r.st.id] != r.st {
			continue
		}
		switch r.kind {
		case drained:
			s.cfg.Sessions.Drained(r.st.id)
		case expired:
			s.Close(r.st.id, closeUnauthenticated, "the token has expired or expires soon")
		case stuck:
			s.Close(r.st.id, closeSlow, "slow consumer")
		case gone:
			delete(s.byID, r.st.id)
			s.closed = append(s.closed, closedStream{r.st.id, ending{closeLost, "the event stream ended"}})
		}
	}
	for len(s.closed) > 0 {
		closed := s.closed
		s.closed = nil
		for _, c := range closed {
			s.cfg.Sessions.Closed(c.id, c.code, c.reason)
		}
	}
}

// report passes an event to the loop. It bypasses the loop's inbox, which may be full.
func (s *Streams) report(st *stream, w kind) {
	s.mu.Lock()
	s.reports = append(s.reports, report{st, w})
	s.mu.Unlock()
	s.cfg.Post(func() {})
}

// begin is the loop's part of a new stream.
func (s *Streams) begin(st *stream, hello Hello) {
	if st.isOver() {
		return
	}
	s.byID[st.id] = st
	s.cfg.Sessions.Opened(st.id, hello)
}

// acquire counts a stream, or returns why it is refused.
func (s *Streams) acquire(from netip.Addr) *nodepb.Fault {
	refuse := func(reason string, code fault.Code, detail string) *nodepb.Fault {
		s.cfg.Metrics.refused.WithLabelValues(reason).Inc()
		return fault.New(code, "", "%s", detail)
	}
	if err := s.cfg.Slots.AcquireSlot(); err != nil {
		return refuse(refusedNode, fault.Unavailable, err.Error())
	}
	from = address.ClientPrefix(from).Addr()
	s.mu.Lock()
	defer s.mu.Unlock()
	switch {
	case s.open >= s.cfg.Streams:
		s.cfg.Slots.ReleaseSlot()
		return refuse(refusedFull, fault.Unavailable, "the node has reached its limit of event streams")
	case from.IsValid() && s.from[from] >= s.cfg.PerAddress:
		s.cfg.Slots.ReleaseSlot()
		return refuse(refusedAddress, fault.RateLimited, "too many event streams from this address")
	}
	s.open++
	s.from[from]++
	s.cfg.Metrics.open.Inc()
	return nil
}

func (s *Streams) release(from netip.Addr) {
	from = address.ClientPrefix(from).Addr()
	s.mu.Lock()
	s.open--
	if s.from[from]--; s.from[from] == 0 {
		delete(s.from, from)
	}
	s.mu.Unlock()
	s.cfg.Metrics.open.Dec()
	s.cfg.Slots.ReleaseSlot()
}
