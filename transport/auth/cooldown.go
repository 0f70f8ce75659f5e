package auth

import (
	"slices"
	"time"
)

// A client is rare if its subnet has made at most rareRequests recent requests, enough to register
// and log in. A rare client may interrupt a slot's cooldown, so during a flood a real user waits
// for one hash at most. The remainder is added to the next cooldown. At most maxInterrupts
// cooldowns in a row are interrupted, so an attacker with endless subnets gets neither more hashes
// nor every slot.
const rareRequests, maxInterrupts = 2, 3

// maxInterrupted is the longest cooldown that may be interrupted. Without it, several slots could
// pass their debt around forever.
const maxInterrupted = time.Second

// cooldowns is the cooldown state of hashSlots, guarded by its mu.
type cooldowns struct {
	cooling    []*cooldown
	debt       time.Duration // remainder of interrupted cooldowns
	interrupts int           // since the last complete cooldown
}

type cooldown struct {
	timer *time.Timer
	until time.Time
}

// releaseAfter releases a slot after a cooldown.
func (p *hashSlots) releaseAfter(d time.Duration) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if d, p.debt = d+p.debt, 0; d == 0 {
		p.releaseLocked()
		return
	}
	r := &cooldown{until: time.Now().Add(d)}
	r.timer = time.AfterFunc(d, func() { p.cooldownEnded(r) })
	p.cooling = append(p.cooling, r)
	p.interruptLocked()
}

func (p *hashSlots) cooldownEnded(r *cooldown) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if i := slices.Index(p.cooling, r); i >= 0 { // else it was interrupted just now
		p.cooling, p.interrupts = slices.Delete(p.cooling, i, i+1), 0
		p.releaseLocked()
	}
}

// interruptLocked gives a cooling slot to a rare client, if both exist.
func (p *hashSlots) interruptLocked() {
	if len(p.cooling) == 0 || p.interrupts >= maxInterrupts || time.Until(p.cooling[0].until) > maxInterrupted {
		return
	}
	for e := p.rings[0].Front(); e != nil; e = e.Next() {
		if l := e.Value.(*clientQueue); l.rare {
			r := p.cooling[0]
			r.timer.Stop()
			p.cooling = slices.Delete(p.cooling, 0, 1)
			p.debt += max(1, time.Until(r.until)) // never 0: only a complete cooldown resets interrupts
			p.interrupts++
			p.serveLocked(l)
			return
		}
	}
}
