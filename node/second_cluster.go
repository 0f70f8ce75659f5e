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
	"github.com/rookery-im/rookery/internal/domain/limits"
	"github.com/rookery-im/rookery/node/settings"
	"github.com/rookery-im/rookery/transport/directory"
)

// callWatcher notices a second cluster that checkVacant has missed, because the old members were
// down or cut off. Their calls cannot be verified, so they stop only a cluster that has nothing:
// one node and no account, and only while it has the setting init-cluster.
type callWatcher struct {
	cfg   *settings.Config
	agent *agent.Agent
	users *directory.Directory
	calls <-chan net.Addr

	called atomic.Bool // the cluster serves on although it is called
}

const (
	// joinerShowsWithin is how long gossip may take to list a new node that is already calling.
	joinerShowsWithin = time.Second
	warnOfCallsEvery  = time.Minute
)

func (w *callWatcher) run(ctx context.Context) {
	for w.agent.Displaced() == nil {
		select {
		case <-ctx.Done():
			return
		case <-time.After(warnOfCallsEvery):
			w.called.Store(false)
		case caller := <-w.calls:
			if isAlone(w.agent) && pause(ctx, joinerShowsWithin) && isAlone(w.agent) {
				w.judge(ctx, caller.String())
			} else {
				w.called.Store(false)
			}
		}
	}
}

func (w *callWatcher) problem() *status.Problem {
	if !w.called.Load() {
		return nil
	}
	return &status.Problem{
		Kind: "cluster", Cause: "a node of another cluster is contacting it as a member of that cluster",
		Next: "If this node lost its data directory, stop it, move the new directory aside, and rejoin with --join-token. After a restore, stop the old nodes.",
	}
}

func isAlone(a *agent.Agent) bool {
	v := a.View()
	return v != nil && len(v.Members) == 1 && len(v.Revoked) == 0 && len(a.Gossip().Members()) == 1
}

func (w *callWatcher) judge(ctx context.Context, caller string) {
	listing, cancel := context.WithTimeout(ctx, limits.AnswerTimeout)
	defer cancel()
	switch users, _, f := w.users.List(listing, "", 1); {
	case f != nil: // the shards are starting, and a member calls again
	case len(users) > 0 || w.cfg.Place.Init == "":
		w.cfg.Log.Warn("a node of another cluster is contacting this address as a member of that cluster. If this node lost its data directory, it serves a second cluster: "+
			"stop it, move the new directory aside, and rejoin with --join-token. After a restore, stop the old nodes", "caller", caller)
		w.called.Store(true)
		pause(ctx, warnOfCallsEvery)
	default:
		if err := enroll.In(w.cfg.Data).MarkSecond(caller); err != nil {
			w.cfg.Log.Error("cannot record that this is a second cluster", "err", err)
		}
		displace(w.agent, caller)
	}
}

// calledWithTLS stops a sole node without TLS that the members of a cluster with TLS call. Such a
// node listens on loopback, so no stranger can cause this.
func (n *Node) calledWithTLS(conn net.Conn) {
	if enroll.OpensLink(context.Background(), conn) && n.served.Load() && n.agent.Displaced() == nil && isAlone(n.agent) {
		displace(n.agent, conn.RemoteAddr().String())
	}
}

func displace(a *agent.Agent, caller string) {
	a.Displace(fmt.Errorf("%w: a node at %s is contacting this address as a member of another cluster. Stop this node and move its data directory aside. %s",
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
