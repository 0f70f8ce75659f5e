package membership

import (
	"context"
	"slices"

	"github.com/google/uuid"
	"github.com/hashicorp/memberlist"
	"google.golang.org/protobuf/proto"

	gossippb "github.com/rookery-im/rookery/proto/rookery/gossip/v1"
)

// A Claim is evidence that another cluster has a member at this node's gossip address.
// It arrives only through gossip, so only a holder of the gossip key can make one. A
// node that merely has this one among its seeds makes none.
type Claim struct {
	Cluster, Node string // UUIDs of that cluster and its member
}

// outgoingClaim waits to be sent.
type outgoingClaim struct {
	to    memberlist.Node
	claim *gossippb.Claim
}

// checkAddress looks for an address that two clusters use, given an entry of another
// node's member list.
func (m *Membership) checkAddress(n *memberlist.Node) {
	other, err := decode(n.Name, n.Address(), n.Meta)
	m.mu.Lock()
	self, foreign := m.view.self, m.view.admits(other) != nil
	m.mu.Unlock()
	if err != nil || !foreign {
		return
	}
	if other.Gossip == self.Gossip {
		// The other cluster lists its dead member only for some seconds. But this also
		// works with peers that are too old to send claims.
		m.claimed(Claim{other.Cluster, other.Node})
		return
	}
	node := m.cfg.MemberAt(other.Gossip)
	if node == "" || n.State != memberlist.StateAlive {
		return
	}
	to := *n
	to.Addr = slices.Clone(n.Addr)
	select {
	case m.claims <- outgoingClaim{to, &gossippb.Claim{To: n.Name, Cluster: self.Cluster, Node: node}}:
	default: // the address is dialed again
	}
}

// claimLoop sends claims, so that a slow receiver delays nothing else.
func (m *Membership) claimLoop(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case c := <-m.claims:
			m.cfg.Logger.Warn("a node of another cluster runs at a member's address; the member may have lost its data directory",
				"member", c.claim.GetNode(), "address", c.to.Address())
			msg, err := proto.Marshal(c.claim)
			if err == nil {
				err = m.list.SendReliable(&c.to, msg)
			}
			if err != nil {
				m.cfg.Logger.Debug("cannot tell the node at a member's address", "address", c.to.Address(), "err", err)
			}
		}
	}
}

func (m *Membership) receiveClaim(msg []byte) {
	var c gossippb.Claim
	if proto.Unmarshal(msg, &c) != nil || c.GetTo() != m.cfg.Self.name() || c.GetCluster() == m.Cluster() {
		return
	}
	m.claimed(Claim{c.GetCluster(), c.GetNode()})
}

// claimed reports a claim, unless its ids are unfit to be shown to the operator.
func (m *Membership) claimed(c Claim) {
	if uuid.Validate(c.Cluster) == nil && uuid.Validate(c.Node) == nil {
		m.cfg.Claimed(c)
	}
}
