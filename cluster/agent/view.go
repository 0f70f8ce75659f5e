package agent

import (
	"fmt"
	"time"

	"github.com/rookery-im/rookery/cluster/control"
	"github.com/rookery-im/rookery/cluster/membership"
)

// gossipWait is how long a change of gossip metadata may take to reach a peer.
const gossipWait = 5 * time.Second

// View returns the latest known view, or nil if there is none yet. Any goroutine
// may call it.
func (a *Agent) View() *control.View { return a.views.latest() }

// Fresh reports whether the leader recently confirmed the view. It is always false
// on a non-member, which receives no signing keys. Any goroutine may call it.
func (a *Agent) Fresh() bool { return a.views.fresh() }

// Committed adopts a view that the local replica of the meta group has applied.
func (a *Agent) Committed(v *control.View) {
	if v.Version == 0 {
		return // the cluster is not created yet
	}
	old := a.View()
	a.adopt(v)
	a.broadcaster.Remember(a.View())
	if a.meta.leads() {
		a.broadcaster.Broadcast(old, v)
	}
}

// adopt makes v the current view if it is newer.
func (a *Agent) adopt(v *control.View) {
	old := a.View()
	if own := a.dir.Cluster(); v.Cluster != own {
		if own != "" { // a joining node gets the view again when it is admitted
			a.log.Warn("ignoring a view of another cluster", "cluster", v.Cluster, "own", own)
		}
		return
	}
	if !v.Newer(old) {
		return
	}
	if err := a.upgrade.Observe(v); err != nil {
		a.cfg.Fail(err)
		return
	}

	me, member := v.Node(a.node)
	if !member && a.mayReturn(v) {
		a.askToReturn(v)
		return
	}
	if !member {
		v = v.WithKeysOf(old)
	}
	if err := a.recordNumber(me); err != nil {
		a.cfg.Fail(err)
		return
	}

	a.views.current.Store(v)
	a.alone = a.alone && len(v.Members) == 1
	a.network.noteChange()
	if a.network.gossip != nil {
		a.network.gossip.ForgetLost(func(node string) bool { _, ok := v.Node(node); return ok })
	}
	a.views.saveLater(v)

	a.followOwnState(me, member)
	a.cfg.OnView(v)
	a.noteRetiredKeys(old, v)
	if a.media != nil { // the meta group replays its state before the node has opened its files
		a.media.ViewChanged()
	}
	a.followLeaving(member && me.State != control.Leaving)
}

// followOwnState acts on what a new view says of this node.
func (a *Agent) followOwnState(me control.Member, member bool) {
	if !member {
		if a.dir.Number() != 0 && a.removedAt.IsZero() {
			a.removedAt = time.Now()
		}
		return
	}

	a.admitted = a.admitted || me.Incarnation == a.dir.Incarnation()
	if me.State == control.Lost || me.State == control.Joining { // a forgotten gateway returns as a new member
		a.admission.Rejoin()
	}
}

// followLeaving sends the clients away when a member first learns that it does not stay.
func (a *Agent) followLeaving(stays bool) {
	switch number := a.dir.Number(); {
	case stays:
		a.leaving = false // the operator may have cancelled its removal
	case !a.leaving && number != 0:
		a.leaving = true
		a.log.Info("leaving the cluster; redirecting clients to other nodes", "number", number)
		a.cfg.OnLeave()
	}
}

// onAdmitted records the node's membership, given the view that admitted it.
func (a *Agent) onAdmitted(v *control.View) error {
	me, ok := v.Node(a.node)
	if !ok {
		return fmt.Errorf("%w: this node is missing from the view that admitted it", control.ErrNoMember)
	}
	if known := a.dir.Cluster(); known != "" && known != v.Cluster {
		return fmt.Errorf("%w: this node belongs to %s, its peers to %s", membership.ErrCluster, known, v.Cluster)
	}
	if err := a.recordNumber(me); err != nil {
		return err
	}
	// This syncs a file on the loop, but only once, before the node has any work.
	if err := a.dir.SetMembership(v.Cluster, me.Number, v.Shards); err != nil {
		return err
	}
	// The node must not report ready, and so get replicas, before the level is on disk.
	if err := a.dir.RecordLevel(v.Level); err != nil {
		return err
	}
	a.views.markFresh() // the view came from the leader
	a.adopt(v)
	a.markJoined()
	if a.network.gossip != nil {
		a.cfg.Go(func() {
			if err := a.network.gossip.SetCluster(v.Cluster, gossipWait); err != nil {
				a.log.Debug("gossip has not yet told any peer that this node joined", "err", err)
			}
		})
	}
	return nil
}

// Members maps between node ids and node numbers by the current view. It
// implements route.Members and belongs to the loop.
type Members struct {
	self    string
	views   *viewStore
	network *network
	number  func() uint16

	view         *control.View // from which others was computed
	peersVersion int           // likewise
	others       []string
}

// Members returns a Members. The function number returns this node's own number,
// which the first node of a cluster knows before there is a view.
func (a *Agent) Members(number func() uint16) *Members {
	return &Members{self: a.node, views: a.views, network: a.network, number: number}
}

// Number returns the number of a member.
func (m *Members) Number(node string) (uint16, bool) {
	if node == m.self {
		return m.number(), true
	}
	member, ok := m.views.latest().Node(node)
	return member.Number, ok
}

// Node returns the id of a member.
func (m *Members) Node(number uint16) (string, bool) {
	if number == m.number() {
		return m.self, true
	}
	member, ok := m.views.latest().Member(number)
	return member.Node, ok
}

// Others returns the members that this node keeps a link to. The caller must not change the slice.
func (m *Members) Others() []string {
	if v := m.views.latest(); v != nil && (v != m.view || m.peersVersion != m.network.peersVersion) {
		m.view, m.peersVersion, m.others = v, m.network.peersVersion, nil
		for _, member := range v.Members {
			if member.Node != m.self && m.network.linked(member.Node) {
				m.others = append(m.others, member.Node)
			}
		}
	}
	return m.others
}

// noteRetiredKeys calls Config.OnKeyRetired if a key of the old view is not in the new one.
func (a *Agent) noteRetiredKeys(old, v *control.View) {
	var retired []string
	for _, k := range old.Keys() {
		if _, ok := v.Lookup(k.ID); !ok {
			retired = append(retired, k.ID)
		}
	}
	if len(retired) > 0 {
		a.log.Info("a signing key was retired; every client must reconnect and present its token again", "ids", retired)
		a.cfg.OnKeyRetired()
	}
}
