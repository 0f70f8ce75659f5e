package peer

import (
	"errors"
	"time"
)

var errUnused = errors.New("peer: the link is not in use")

// unused reports whether an on-demand link should have no stream now. Messages that
// are still queued then wait for the next one.
func (k *link) unused() bool {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.onDemand && time.Since(k.lastSend) > 2*k.links.cfg.Silence
}

// awaitUse blocks while the link is unused. It returns false if the link has ended.
func (k *link) awaitUse() bool {
	for k.unused() {
		select {
		case <-k.ctx.Done():
			return false
		case <-k.wake:
		}
	}
	return true
}

func (k *link) setOnDemand(on bool) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.onDemand != on {
		k.onDemand = on
		k.nudge()
	}
}
