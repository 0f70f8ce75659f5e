package vault

import (
	"slices"
	"time"

	"github.com/rookery-im/rookery/client/internal/e2ee"
)

const (
	// A change waits this long for others to join it.
	gatherTime = 2 * time.Second
	// The server counts an upload as at least 64 KiB of the user's daily quota. Each 64 KiB costs
	// uploadCost, and the devices together may be uploadCredit ahead of the clock. That allows 30
	// quick saves in a row, and 45 MiB a day.
	uploadUnit   = 64 << 10
	uploadCost   = 2 * time.Minute
	uploadCredit = time.Hour
	longestPause = 15 * time.Minute

	// Two devices that disagree about the user's devices would otherwise replace the data key in a loop.
	rotationPause = 5 * time.Second

	firstRetry = 2 * time.Second
	lastRetry  = 10 * time.Minute
	// A new connection fetches the vault again if the last fetch is this old.
	refetchAfter = 10 * time.Minute
	sweepEvery   = time.Hour
)

// schedule is what decides when the machine saves by itself.
type schedule struct {
	stale   bool // the vault may have changed on the server
	asked   bool // the other devices were asked for the key of a locked vault
	repair  bool // the server's header is older than this device's
	evicted bool // the pending list has evictions

	mustPrune bool // the pending list may hold what was deleted

	secretsSaved   bool
	secretsVersion uint64

	dirtyAt   time.Time // since when something waits to be saved
	fetchedAt time.Time
	rotatedAt time.Time
	sweptAt   time.Time

	problem  *e2ee.Refusal // why the last save failed
	failures int
	retryAt  time.Time
}

// Refresh retries what has failed, and looks at the vault now and then. An SDK calls it on each drained frame.
func (m *Machine) Refresh() {
	m.retryAt = time.Time{}
	m.stale = m.stale || m.state.Exists && m.now().Sub(m.fetchedAt).Abs() > refetchAfter
}

func (m *Machine) secretsChanged() bool {
	return !m.secretsSaved || m.secretsVersion != m.device.SecretsVersion()
}

// mustRotate reports whether a device that is no longer the user's may have the data key.
func (m *Machine) mustRotate(devices []uint32) bool {
	return m.state.Rotate || !subset(m.key().Holders, devices)
}

// due returns when the next save is due in Unix milliseconds, or 0.
func (m *Machine) due() (at int64) {
	now := m.now()
	switch {
	case m.stale || m.active() && m.urgent():
		at = now.UnixMilli()
	case m.active():
		if len(m.pending.entries) > 0 || m.secretsChanged() {
			if m.dirtyAt.IsZero() || m.dirtyAt.After(now) {
				m.dirtyAt = now
			}
			at = m.dirtyAt.Add(gatherTime).UnixMilli()
		}
		v, server := m.state.Manifest, m.ServerTime()
		for _, f := range v.Files {
			if m.files.failed[f.ID] == none && f.Expires != 0 && !server.IsZero() {
				at = earliest(at, max(1, f.Expires+now.Sub(server).Milliseconds()))
			}
		}
		if at != 0 { // the bound is for another device's wrong clock
			at = max(at, min(v.PaidUntil-uploadCredit.Milliseconds(), m.fetchedAt.Add(longestPause).UnixMilli()))
			at += m.turn().Milliseconds()
		}
	}
	if at != 0 && now.Sub(m.rotatedAt).Abs() < rotationPause {
		at = max(at, m.rotatedAt.Add(rotationPause).UnixMilli())
	}
	if at != 0 && m.retryAt.After(now) {
		return max(at, m.retryAt.UnixMilli())
	}
	return at
}

// turn makes the devices save one after another, so that the later ones find their messages there.
func (m *Machine) turn() time.Duration {
	devices, _ := m.devices()
	slices.Sort(devices)
	return time.Duration(slices.Index(devices, m.self.Device)) * time.Second
}

// urgent reports whether a save is due that does not wait for its turn.
func (m *Machine) urgent() bool {
	devices, current := m.devices()
	return m.repair || m.evicted || m.pending.size >= fileBytes ||
		current && (m.mustRotate(devices) || !subset(devices, m.state.Manifest.Holders))
}

// pay returns the manifest's PaidUntil after uploads of these sizes.
func pay(paidUntil int64, now time.Time, sizes []int) int64 {
	paidUntil = max(paidUntil, now.UnixMilli())
	for _, size := range sizes {
		paidUntil += uploadCost.Milliseconds() * int64(max(size, uploadUnit)) / uploadUnit
	}
	return min(paidUntil, now.Add(uploadCredit+longestPause).UnixMilli())
}

// saved notes the outcome of a save, and backs off after a failure.
func (m *Machine) saved(problem *e2ee.Refusal) {
	if m.problem = problem; problem == nil {
		m.failures, m.retryAt = 0, time.Time{}
		return
	}
	m.retryAt = m.now().Add(min(firstRetry<<min(m.failures, 16), lastRetry))
	m.failures++
}

// sweep runs once an hour, and returns when it must run again, or 0. It gives damaged files another
// chance, and prunes the pending list. A deletion has the list pruned at once.
func (m *Machine) sweep() int64 {
	if m.now().Sub(m.sweptAt).Abs() >= sweepEvery {
		m.sweptAt = m.now()
		if !slices.ContainsFunc(m.jobs, func(j *job) bool { return j.running }) {
			clear(m.files.failed)
		}
		m.mustPrune = true
	}
	if m.mustPrune {
		m.mustPrune = false
		m.pending.prune(m.rules())
	}
	if len(m.pending.entries) == 0 || !m.state.Exists {
		return 0
	}
	return m.sweptAt.Add(sweepEvery).UnixMilli() + 1
}
