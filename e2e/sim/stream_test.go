package sim

import (
	"time"

	"github.com/rookery-im/rookery/cluster/route"
)

// stream models one direction of a TCP connection that loses packets. A lost packet holds back all
// later ones until a retransmission gets through, and each retransmission waits twice as long.
type stream struct {
	loss       int    // percent
	ends       micros // no packet is lost after this time
	stalled    micros // the stream is stalled until this time
	sent, lost uint32 // packets counted since the last call of sampleLink
}

// The timeouts before a retransmission. After the longest timeout, cluster/peer dials again.
const firstRetransmission, lastRetransmission = 200 * millisecond, 3200 * millisecond

// retransmissions returns how long a message that is written now waits for lost packets.
func (n *network) retransmissions(from, to int) micros {
	w, s, back := n.world, n.streams[[2]int{from, to}], n.streams[[2]int{to, from}]
	if s == nil {
		return 0
	}
	if w.now < s.stalled {
		return s.stalled - w.now // the message arrives with the retransmission that ends the stall
	}
	drops := func(s *stream) bool { return s != nil && w.random.IntN(100) < s.loss }
	s.sent++
	if !drops(s) {
		return 0
	}
	s.stalled = w.now
	for timeout := firstRetransmission; ; timeout = min(2*timeout, lastRetransmission) {
		s.stalled += timeout
		w.at(s.stalled, func() { s.sent, s.lost = s.sent+1, s.lost+1 })
		if s.stalled >= s.ends || !drops(s) && !drops(back) {
			return s.stalled - w.now
		}
	}
}

// sampleLink stands in for cluster/peer's measurements.
func (n *node) sampleLink(name string) (sample route.LinkSample) {
	net, to := n.world.net, n.world.named[name].number
	sample.RoundTrip = time.Duration(net.slow[[2]int{n.number, to}]+net.slow[[2]int{to, n.number}]) * time.Microsecond
	if s := net.streams[[2]int{n.number, to}]; s != nil {
		sample.Sent, sample.Lost, s.sent, s.lost = s.sent, s.lost, 0, 0
	}
	return sample
}
