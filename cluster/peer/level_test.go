package peer

import (
	"errors"
	"slices"
	"sync/atomic"
	"testing"

	"github.com/rookery-im/rookery/internal/domain/feature"
)

// exemptFrom is the lowest number whose body passes at any level.
const exemptFrom = 100

// startNew starts a node that supports level 1, with the active level in active.
func startNew(t *testing.T, name string, incarnation uint64, active *atomic.Uint32) *node {
	return start(t, name, incarnation, func(c *Config) {
		c.Supports = feature.Level1
		c.Active = func() feature.Level { return feature.Level(active.Load()) }
		c.Exempt = func(b []byte) bool { return number(b) >= exemptFrom }
	})
}

// sendAll sends the bodies and returns what the receiver has once the last has arrived.
func sendAll(t *testing.T, from, to *node, numbers ...int) (got []int) {
	t.Helper()
	for _, n := range numbers {
		from.SendUnreliable(to.cfg.Node, body(n))
		if err := from.Send(to.cfg.Node, body(n)); err != nil && !errors.Is(err, ErrOutdated) {
			t.Fatal(err)
		}
	}
	to.until(func() bool {
		got = slices.Concat(to.got, to.loose)
		return slices.Contains(to.got, numbers[len(numbers)-1])
	})
	return got
}

// An old node must not get entries or snapshots of a level that it cannot read, even
// on a stream that was open before the level rose. Admission must still reach it.
func TestOutdatedPeerExchangesOnlyExemptBodies(t *testing.T) {
	var active atomic.Uint32
	a, old := startNew(t, "a", 1, &active), start(t, "b", 1, nil)
	meet(a, old)
	sendAll(t, a, old, 1)
	sendAll(t, old, a, 1)

	active.Store(uint32(feature.Level1))
	if err := a.Send("b", body(2)); !errors.Is(err, ErrOutdated) {
		t.Errorf("send to an outdated peer: %v", err)
	}
	if !a.State("b").Outdated {
		t.Error("the state does not show that the peer is outdated")
	}
	if got := sendAll(t, a, old, 2, exemptFrom); slices.Contains(got, 2) {
		t.Errorf("the outdated peer received %v", got)
	}
	if got := sendAll(t, old, a, 2, exemptFrom); slices.Contains(got, 2) {
		t.Errorf("received %v from the outdated peer", got)
	}
}

// Bodies can be queued before the peer has said which level it supports.
func TestQueuedBodiesAreWithdrawnOnlyFromAnOutdatedPeer(t *testing.T) {
	var active atomic.Uint32
	active.Store(uint32(feature.Level1))
	a, old, current := startNew(t, "a", 1, &active), start(t, "old", 1, nil), startNew(t, "current", 1, &active)
	peers := map[string]string{"a": a.address, "old": old.address, "current": current.address}
	a.SetPeers(peers)
	if err := errors.Join(a.Send("old", body(1)), a.Send("current", body(2))); err != nil {
		t.Fatal(err)
	}
	old.SetPeers(peers)
	current.SetPeers(peers)
	if got := sendAll(t, a, old, exemptFrom); slices.Contains(got, 1) {
		t.Fatalf("the outdated peer received %v", got)
	}
	if got := sendAll(t, a, current, 3); got[0] != 2 {
		t.Errorf("the current peer received %v", got)
	}
	a.until(func() bool { return slices.Equal(a.lost, []int{1}) })
}
