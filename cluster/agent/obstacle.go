package agent

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/rookery-im/rookery/cluster/control/metarpc"
	"github.com/rookery-im/rookery/cluster/peer"
)

// contact is a data node that gossip or a link shows to be running.
type contact struct {
	address string // of its peer port
	peer.State
}

// obstacle says why the meta group has not answered this node, and what to do. The error, which may
// be nil, has the details.
func (n *network) obstacle() (string, error) {
	if n.links == nil {
		if n.gossip != nil && n.gossip.DialError() != nil {
			return noJoinAddress, n.gossip.DialError()
		}
		return metarpc.NoLeader, nil
	}
	alive, gateways := n.alive(), lightPeers(n.views.latest(), n.gossip.Members())
	var contacts []contact
	for _, node := range slices.Sorted(maps.Keys(n.peers)) {
		if s := n.links.State(node); (alive[node] || s.Out) && !slices.Contains(gateways, node) {
			contacts = append(contacts, contact{n.peers[node], s})
		}
	}

	known := slices.Concat(n.cfg.Addresses.Join, n.views.knownAddresses())
	if len(contacts) > 0 || len(known) == 0 {
		return linkObstacle(contacts, n.peerAddress())
	}
	slices.Sort(known)
	remedy := "set join to the gossip address of a current data node"
	if n.keys.inUse() {
		remedy += ", or " + joinAgain
	}
	return fmt.Sprintf("no data node of this node's cluster answers at the addresses that it knows (%s). "+
		"If a node is running there, it may have a different secret or belong to another cluster. A restored cluster counts as a new cluster, and can be joined "+
		"only with a new data directory. Otherwise start the data nodes, or open their gossip port for TCP and UDP. "+
		"If all have moved or were replaced, %s", strings.Join(slices.Compact(known), ", "), remedy), n.gossip.DialError()
}

const noJoinAddress = "no join address answers, or none of those nodes belongs to a cluster. " +
	"If the cluster uses join tokens, start in a new data directory with --join-token (from `rookery ctl join-token`) instead of --join. " +
	"Otherwise start those nodes, open their gossip port for TCP and UDP, and give all nodes the same secret"

const joinAgain = "start this node with an empty data directory and a new join token"

// linkObstacle blames the meta group only if all links work. own is this node's peer address.
func linkObstacle(contacts []contact, own string) (string, error) {
	anyOut := slices.ContainsFunc(contacts, func(c contact) bool { return c.Out })
	for _, c := range contacts {
		switch untrusted := errors.Is(c.Err, peer.ErrUntrusted); {
		case c.Out && !c.In:
			return fmt.Sprintf("the node at %s does not connect to this node's peer address, %s. "+
				"Open that TCP port, or correct the peer and advertise settings", c.address, own), nil
		case c.Out, c.Err == nil, untrusted && anyOut: // a linked node will vouch for the others
		case untrusted:
			return "the only data nodes that answer are unknown to this node, so it cannot check their keys. " +
				"Start a data node that it knows. If all of those were replaced, " + joinAgain, c.Err
		case c.Refused || c.Advice != "":
			return fmt.Sprintf("the link to %s is refused: %s", c.address, cmp.Or(c.Advice, "if this persists, see that node's log")), c.Err
		case strings.Contains(c.Err.Error(), "tls: "): // gRPC reports it as text
			return fmt.Sprintf("TLS with the node at %s fails. Check the clocks and certificates of both nodes", c.address), c.Err
		default:
			return fmt.Sprintf("a node answers gossip, but not at its peer address, %s. Open that TCP port to this machine", c.address), c.Err
		}
	}
	return metarpc.NoLeader, nil
}
