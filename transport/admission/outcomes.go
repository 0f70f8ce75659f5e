package admission

import (
	"net/netip"
	"sync"
	"time"

	"github.com/rookery-im/rookery/internal/domain/limits"
	"github.com/rookery-im/rookery/transport/internal/address"
)

const (
	// outcomePeriod is the length of a tally. A verdict rests on the current one and the one before.
	outcomePeriod = 10 * time.Second

	// Clients are shut out if at least shutOutMin are, and one for every shutOutDivisor that get in.
	shutOutMin, shutOutDivisor = 10, 10
)

// outcomes tells whether clients get in. The accept queue's losses alone do not, because it loses
// most of a flood on purpose, and cannot see who has a token. So a loss counts only if it would
// have met any client. Other losses mark their subnet, and count through the clients that
// authenticate from there: those show that the subnet's queue is not just a flood.
type outcomes struct {
	now func() time.Time // immutable

	mu                sync.Mutex
	current, previous tally
	began             time.Time // of current
}

type tally struct {
	shutOut, gotIn int
	losing         map[netip.Prefix]bool // subnets that lost a connection; at most limits.AcceptQueue
}

// ShutOut reports whether many clients have failed to get in, in the last 10 to 20 seconds.
// A flood that clients of other subnets get past does not count.
func (g *Gate) ShutOut() bool {
	o := g.outcomes
	o.mu.Lock()
	defer o.mu.Unlock()
	o.rotateLocked()
	shutOut, gotIn := o.current.shutOut+o.previous.shutOut, o.current.gotIn+o.previous.gotIn
	return shutOut >= max(shutOutMin, gotIn/shutOutDivisor)
}

// lost implements queueConfig.lost.
func (g *Gate) lost(subnet netip.Prefix, hadTurn bool) {
	if !hadTurn || g.congested.any() {
		g.outcomes.turnedAway()
	} else {
		g.outcomes.markLosing(subnet)
	}
}

// turnedAway counts a connection that would have failed whoever had made it.
func (o *outcomes) turnedAway() {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.rotateLocked()
	o.current.shutOut++
}

func (o *outcomes) markLosing(subnet netip.Prefix) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.rotateLocked()
	if o.current.losing == nil {
		o.current.losing = map[netip.Prefix]bool{}
	}
	if len(o.current.losing) < limits.AcceptQueue {
		o.current.losing[subnet] = true
	}
}

// authenticated counts a connection that has shown a valid token.
func (o *outcomes) authenticated(client netip.Addr) {
	subnet := address.Network(client)
	o.mu.Lock()
	defer o.mu.Unlock()
	o.rotateLocked()
	if o.current.losing[subnet] || o.previous.losing[subnet] {
		o.current.shutOut++ // it stands for a neighbour that was lost
	} else {
		o.current.gotIn++
	}
}

func (o *outcomes) rotateLocked() {
	now := o.now()
	switch age := now.Sub(o.began); {
	case age >= 2*outcomePeriod:
		o.current, o.previous, o.began = tally{}, tally{}, now
	case age >= outcomePeriod:
		o.current, o.previous, o.began = tally{}, o.current, o.began.Add(outcomePeriod)
	}
}
