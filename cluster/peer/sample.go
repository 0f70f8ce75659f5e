package peer

import (
	"net"
	"slices"
	"time"
)

// Sample is the quality of the link to a peer.
type Sample struct {
	// RoundTrip is the lowest recent round-trip time, or 0 if unknown. The lowest time is the one least distorted by
	// waiting for a CPU.
	RoundTrip time.Duration
	// Sent and Lost count the packets since the previous sample. TCP hides packet loss from the
	// application, so the counts come from the kernel.
	Sent, Lost uint32
}

// packets holds a connection's counters as of the last sample.
type packets struct {
	conn       net.Conn
	sent, lost uint32
}

// Sample measures the link to a peer. Each call resets the packet counts, so Sample must have only one caller.
func (l *Links) Sample(node string) (s Sample) {
	k := l.to(node)
	if k == nil {
		return s
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	if len(k.roundTrips) > 0 {
		s.RoundTrip = slices.Min(k.roundTrips)
	}
	p := &k.packets
	if sent, lost, ok := countPackets(p.conn); ok {
		// The counters wrap around. The loss counter also decreases when a retransmission turns out to be spurious.
		s.Sent, s.Lost = sent-p.sent, uint32(max(0, int32(lost-p.lost)))
		p.sent, p.lost = sent, p.lost+s.Lost
	}
	return s
}
