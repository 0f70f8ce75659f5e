package node

import (
	"errors"
	"net/http"
	"slices"
	"time"

	"github.com/rookery-im/rookery/actors/host"
	"github.com/rookery-im/rookery/cluster/placement/balance"
	"github.com/rookery-im/rookery/cluster/route"
	"github.com/rookery-im/rookery/internal/domain/limits"
	"github.com/rookery-im/rookery/transport/admin"
)

var (
	errDrained   = errors.New("the node is drained; `rookery ctl undrain` or a restart puts it back in service")
	errUndrained = errors.New("`rookery ctl undrain` has cancelled the drain, and the node keeps its remaining clients")
	errStopping  = errors.New("the node is shutting down, which cannot be undone; start it again when it has stopped")
)

// reason returns why the node sends its clients away, or nil.
func (d *drainer) reason() error {
	switch {
	case d.stopping.Load():
		return errDraining
	case d.drained.Load():
		return errDrained
	}
	return nil
}

// awaitOtherDrains waits until this node would have heard of one that began to drain with it, so that it sends no client there.
func (d *drainer) awaitOtherDrains() {
	wait := 4 * route.HeartbeatEvery
	if hasStorage := d.loops[0].store != nil; !hasStorage {
		wait += route.SuspectAfter // a gateway learns that of another gateway only when the leaders no longer list it
	}
	d.loops.await(time.Now().Add(min(wait, d.timeout/5)), d.redirectsNobody)
}

// redirectsNobody reports whether the drain sends no client of this loop to another node.
func (d *drainer) redirectsNobody(l *loop) bool {
	return d.reason() == nil || l.sessions.Len() == 0 || len(d.destinations().Nodes) == 0
}

// handOver waits until other nodes lead all Raft groups that they can. The node's heartbeats ask
// them to while it drains. It then lets the sessions find the new leaders, which must hear of their redirects.
func (d *drainer) handOver() {
	d.awaitEarlierRedirects()

	until := time.Now().Add(d.timeout / 3)
	d.loops.await(until, func(l *loop) bool {
		return d.reason() == nil || !l.rebalancer.CanHandOver(d.view())
	})
	d.loops.await(time.Now().Add(time.Until(until)/2), func(l *loop) bool {
		return d.redirectsNobody(l) || !l.sessions.Reattaching()
	})
}

// awaitEarlierRedirects lets this node's shards report the clients that an earlier drain has sent away, and that have not returned.
func (d *drainer) awaitEarlierRedirects() {
	until := time.Now().Add(min(limits.RedirectWait+time.Second, d.limit/6))
	d.loops.await(until, func(l *loop) bool {
		return !d.mayKeepShards() || !slices.ContainsFunc(l.hosts, (*host.Shard).AwaitsRedirects)
	})
	d.redirectsAwaited.Store(d.reason() != nil)
}

func (d *drainer) mayKeepShards() bool { return d.reason() != nil && !d.redirectsAwaited.Load() }

// awaitsRedirects keeps a shard here while clients of another node's drain are still away. A new leader would never
// report those who do not return as offline. A node that has a fault keeps no shard for that.
func (l *loop) awaitsRedirects(shard uint32, own balance.Handicap) bool {
	mayKeep := own == 0 || own == balance.Degraded && l.node.drain.mayKeepShards()
	if !mayKeep {
		return false
	}
	return slices.ContainsFunc(l.hosts, func(s *host.Shard) bool { return s.Number() == shard && s.AwaitsRedirects() })
}

// drainResult is what is left on a drained node.
type drainResult struct {
	Sessions int    `json:"sessions"`
	Leads    int    `json:"leads"`
	Stopping bool   `json:"stopping,omitempty"` // the process exits by itself
	Waiting  string `json:"waiting,omitempty"`  // why the sessions stay, or leave slowly
	Warning  string `json:"warning,omitempty"`  // why clients have nowhere to go
}

// handle adds the routes that empty a node without stopping it.
func (d *drainer) handle(a *admin.API) {
	a.Handle("GET /v1/drain", http.StatusOK, func(*http.Request) (any, error) { return d.left() })
	a.Handle("POST /v1/drain", http.StatusOK, func(*http.Request) (any, error) { return d.empty() })
	a.Handle("DELETE /v1/drain", http.StatusNoContent, func(*http.Request) (any, error) { return nil, d.undrain() })
}

// undrain ends a drain, but not a shutdown.
func (d *drainer) undrain() error {
	if d.stopping.Load() {
		return admin.WithStatus(http.StatusConflict, errStopping)
	}
	d.drained.Store(false)
	d.redirectsAwaited.Store(false)
	d.transit.Store(nil)
	return nil
}

// empty drains the node and leaves it running. It goes on if its caller leaves, and gives way to a shutdown.
func (d *drainer) empty() (drainResult, error) {
	d.expectBalancer()
	d.drained.Store(true)
	wanted := func() bool { return errors.Is(d.reason(), errDrained) }
	d.redirecting.Lock()
	defer d.redirecting.Unlock()

	until := time.Now().Add(d.limit)
	d.awaitOtherDrains()
	d.awaitBalancer()
	d.handOver()
	d.redirectClients(until.Add(-d.reserve()), wanted)
	d.loops.await(time.Now().Add(min(time.Until(until), d.timeout)), func(l *loop) bool {
		return !wanted() || l.sessions.Len()+l.sessions.PendingFinalAcks() == 0
	})

	if d.reason() == nil {
		return drainResult{}, admin.WithStatus(http.StatusConflict, errUndrained)
	}
	return d.left()
}

func (d *drainer) left() (drainResult, error) {
	sessions, err := d.loops.sum(func(l *loop) int { return l.sessions.Len() })
	if err != nil {
		return drainResult{}, err
	}
	leads, err := d.loops.sum(func(l *loop) int { return l.rebalancer.Leads() })
	left := drainResult{Sessions: sessions, Leads: leads, Stopping: d.stopping.Load()}
	if d.reason() != nil {
		left.Warning = d.warning()
	}
	if d.reason() != nil && sessions > 0 {
		left.Waiting = d.whyWaiting()
	}
	return left, err
}
