package node

import (
	"context"
	"fmt"
	"net"
	"sync/atomic"
	"time"

	"github.com/rookery-im/rookery/cluster/agent"
	"github.com/rookery-im/rookery/cluster/enroll"
	"github.com/rookery-im/rookery/cluster/status"
	"github.com/rookery-im/rookery/internal/limits"
)

// checkVacant keeps a member that has lost its data directory from creating a second cluster. It
// runs before the directory records a start. A restored directory is not new, and a cluster
// without TLS is on one machine, where gossip or calledWithTLS finds the mistake within seconds.
func (c *credentials) checkVacant() error {
	n := c.node
	if err := enroll.In(n.cfg.Data).CheckNotSecond(); err != nil {
		return err
	}
	p := n.cfg.Place
	_, port := agent.SplitHost(p.Peer)
	creates := n.dir.New() && n.dir.Number() == 0 && len(p.Join) == 0
	if hasTLS := p.ownCA || p.SecretFile != "" || p.Cert != ""; !creates || !hasTLS || port == "" || port == "0" {
		return nil
	}
	n.cfg.Log.Info("checking that no cluster has a member at this address before creating one", "peer", p.Peer)
	return enroll.In(n.cfg.Data).CheckVacant(p.Peer)
}

// callWatcher notices a second cluster that checkVacant has missed, because the old members were
// down or cut off. Their calls cannot be verified, so they stop only a cluster that has nothing:
// one node and no account, and only while it has the setting init-cluster.
type callWatcher struct {
	n      *Node
	called *atomic.Bool // the cluster serves on although it is called
}

const (
	// joinerShowsWithin is how long gossip may take to list a new node that is already calling.
	joinerShowsWithin = time.Second
	warnOfCallsEvery  = time.Minute
)

func (w callWatcher) run(ctx context.Context) {
	for w.n.agent.Displaced() == nil {
		select {
		case <-ctx.Done():
			return
		case <-time.After(warnOfCallsEvery):
			w.called.Store(false)
		case caller := <-w.n.credentials.enroll.LinkAttempts():
			if w.alone() && pause(ctx, joinerShowsWithin) && w.alone() {
				w.judge(ctx, caller.String())
			} else {
				w.called.Store(false)
			}
		}
	}
}

func (w callWatcher) problem() *status.Problem {
	if !w.called.Load() {
		return nil
	}
	return &status.Problem{
		Kind: "cluster", Cause: "a node outside this cluster calls it as a member of its own",
		Next: "If this node lost its data directory, stop it, move the new directory aside, and rejoin with --join-token. After a restore, stop the old nodes.",
	}
}

func (w callWatcher) alone() bool {
	v := w.n.agent.View()
	return v != nil && len(v.Members) == 1 && len(v.Revoked) == 0 && len(w.n.agent.Gossip().Members()) == 1
}

func (w callWatcher) judge(ctx context.Context, caller string) {
	listing, cancel := context.WithTimeout(ctx, limits.AnswerTimeout)
	defer cancel()
	switch users, _, f := w.n.users.List(listing, "", 1); {
	case f != nil: // the shards are starting, and a member calls again
	case len(users) > 0 || w.n.cfg.Place.Init == "":
		w.n.cfg.Log.Warn("a node outside this cluster calls this address as a member of its own. If this node lost its data directory, it serves a second cluster: "+
			"stop it, move the new directory aside, and rejoin with --join-token. After a restore, stop the old nodes", "caller", caller)
		w.called.Store(true)
		pause(ctx, warnOfCallsEvery)
	default:
		if err := enroll.In(w.n.cfg.Data).MarkSecond(caller); err != nil {
			w.n.cfg.Log.Error("cannot record that this is a second cluster", "err", err)
		}
		w.displace(caller)
	}
}

// calledWithTLS stops a sole node without TLS that the members of a cluster with TLS call. Such a
// node listens on loopback, so no stranger can cause this.
func (w callWatcher) calledWithTLS(conn net.Conn) {
	if enroll.OpensLink(context.Background(), conn) && w.n.served.Load() && w.n.agent.Displaced() == nil && w.alone() {
		w.displace(conn.RemoteAddr().String())
	}
}

func (w callWatcher) displace(caller string) {
	w.n.agent.Displace(fmt.Errorf("%w: a node at %s calls this address as a member of another. Stop this node and move its data directory aside. %s",
		agent.ErrDisplaced, caller, enroll.Rejoin))
}

// pause reports whether the time passed before the context ended.
func pause(ctx context.Context, d time.Duration) bool {
	select {
	case <-ctx.Done():
		return false
	case <-time.After(d):
		return true
	}
}
