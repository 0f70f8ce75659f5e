package host

import (
	"slices"
	"time"

	"github.com/rookery-im/rookery/actors/actor"
	"github.com/rookery-im/rookery/actors/host/internal/fifo"
	"github.com/rookery-im/rookery/actors/host/internal/millis"
	"github.com/rookery-im/rookery/internal/domain/limits"
)

// redirects remembers the devices that a draining node has sent to another, until they are back or
// limits.RedirectWait is over. The host keeps them, so that their users need not be active meanwhile.
type redirects struct {
	byUser     map[string]redirect
	departures []departure // oldest first; some are of users who have returned or left again
	expiredAt  uint64      // when a user last got NotReturned, or 0
}

type redirect struct {
	devices []uint32 // replaced and never changed, because a step on a worker may read it
	left    uint64   // when the last of them left, in milliseconds
}

type departure struct {
	user string
	at   uint64
}

func (r *redirects) devicesOf(user string) []uint32 { return r.byUser[user].devices }

func (r *redirects) otherDevices(user string, device uint32) []uint32 {
	return slices.DeleteFunc(slices.Clone(r.devicesOf(user)), func(d uint32) bool { return d == device })
}

func (r *redirects) begin(user string, device uint32, now uint64) {
	if r.byUser == nil {
		r.byUser = map[string]redirect{}
	}
	r.byUser[user] = redirect{devices: append(r.otherDevices(user, device), device), left: now}
	r.departures = append(r.departures, departure{user, now})
}

func (r *redirects) end(user string, device uint32) {
	if others := r.otherDevices(user, device); len(others) > 0 {
		r.byUser[user] = redirect{devices: others, left: r.byUser[user].left}
		return
	}
	r.forget(user)
}

func (r *redirects) forget(user string) {
	delete(r.byUser, user)
	if len(r.byUser) == 0 {
		r.byUser, r.departures = nil, nil // a map never shrinks
	}
}

// due reports whether the wait for the oldest departure is over.
func (r *redirects) due(now uint64) bool {
	if len(r.departures) == 0 {
		return false
	}
	return len(r.departures) > limits.Redirects || millis.Elapsed(now, r.departures[0].at, limits.RedirectWait)
}

// expiryTime allows a user to be loaded for NotReturned, and its output to be committed.
const expiryTime = 2 * time.Second

// AwaitsRedirects reports whether a device is on its way to another node, or is just being reported as offline.
// A new leader would know of neither.
func (s *Shard) AwaitsRedirects() bool {
	return len(s.redirects.byUser) > 0 || !millis.Elapsed(s.cfg.Now(), s.redirects.expiredAt, expiryTime)
}

// expireRedirects tells some users that their devices have not returned. Each may have to be loaded.
func (s *Shard) expireRedirects(now uint64) {
	for range timersPerTick {
		if !s.redirects.due(now) || s.loaderBusy() {
			return
		}
		d := fifo.Shift(&s.redirects.departures)
		if latest, away := s.redirects.byUser[d.user]; away && latest.left == d.at {
			s.redirects.forget(d.user)
			s.redirects.expiredAt = now
			_ = s.Tell(d.user, actor.NotReturned{Left: d.at}) // it is essential, so only the end of the term refuses it
		}
	}
}
