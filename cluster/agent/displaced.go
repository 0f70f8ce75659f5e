package agent

import (
	"errors"
	"fmt"

	"github.com/rookery-im/rookery/cluster/membership"
)

// ErrDisplaced means that this node has created a cluster of its own at the address of
// a member of another, as a member does that restarts with an empty data directory.
var ErrDisplaced = errors.New("this node has created a second cluster")

// Displaced returns an error that wraps ErrDisplaced, or nil. The error lasts until
// the process ends. Any goroutine may call it.
func (a *Agent) Displaced() error {
	if err := a.displaced.Load(); err != nil {
		return *err
	}
	return nil
}

// onClaim takes this node out of service if it is the only member of its cluster. A
// node that has peers is taken to be in the right cluster, at a reused address.
func (a *Agent) onClaim(c membership.Claim) {
	a.displace(fmt.Errorf("%w, but its address belongs to node %s of cluster %s, whose members are trying to connect to it. "+
		"Restart it with the data directory that this member last used. If that is lost, restart it with an empty directory and --join, "+
		"then run `rookery ctl node remove %[2]s`", ErrDisplaced, c.Node, c.Cluster))
}

// Displace is for other evidence than a claim; err must wrap ErrDisplaced. It does nothing if the
// loop is busy. Any goroutine may call it.
func (a *Agent) Displace(err error) { a.cfg.Post(func() { a.displace(err) }) }

func (a *Agent) displace(err error) {
	if v := a.View(); v == nil || len(v.Members) != 1 || a.Displaced() != nil {
		return
	}
	a.displaced.Store(&err)
	a.log.Error("refusing clients", "err", err)
	a.network.noteChange()
	// Without gossip, no new node can join this cluster by mistake.
	a.cfg.Go(func() { _ = a.network.gossip.Close() }) // Agent.Close closes it again, and reports errors
	a.cfg.OnLeave()
}
