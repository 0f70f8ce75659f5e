package membership

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"

	gossippb "github.com/rookery-im/rookery/proto/rookery/gossip/v1"
)

// Protocol is the version that all members must share. Changing it rules out a rolling
// upgrade: add a feature level instead.
const Protocol = 2

// metaLimit is memberlist's limit on a node's description (MetaMaxSize).
const metaLimit = 512

// Member is a node as it describes itself.
type Member struct {
	Node        string // UUID
	Cluster     string // UUID; empty while it is about to join one
	Incarnation uint64
	Version     string
	Zone        string
	Roles       []string
	Gossip      string // address, host:port
	Peer        string // address of its links, host:port
	Leaving     bool   // permanently, so it is not dialed again
	Name        string // of its machine or pod; may be empty
	Expect      int    // how many nodes it needs to create a cluster; 0 if it creates none
	Ballot      []byte // see package bootstrap
	Light       bool   // it has no storage, and so no replicas
	Signature   []byte // of Statement; may be empty
}

// name returns the name under which this incarnation gossips.
func (m Member) name() string { return fmt.Sprintf("%s.%d", m.Node, m.Incarnation) }

// Statement returns what a node signs to prove that it has announced its peer address itself.
func (m Member) Statement() []byte { return []byte("rookery gossip 1 " + m.name() + " " + m.Peer) }

// Reasons for refusing a node.
var (
	ErrCluster  = errors.New("membership: the node belongs to another cluster")
	ErrProtocol = errors.New("membership: the node uses another protocol version")
	ErrMeta     = errors.New("membership: invalid node description")
)

func (m Member) encode() ([]byte, error) {
	b, err := proto.Marshal(&gossippb.Meta{
		Cluster: m.Cluster, Node: m.Node, Incarnation: m.Incarnation, Protocol: Protocol,
		Version: m.Version, Zone: m.Zone, Roles: m.Roles, Peer: m.Peer, Leaving: m.Leaving,
		Name: m.Name, Expect: uint32(m.Expect), Ballot: m.Ballot, Light: m.Light,
		Signature: m.Signature,
	})
	if err == nil && len(b) > metaLimit {
		err = fmt.Errorf("%w: %d bytes, at most %d; shorten the zone or the version", ErrMeta, len(b), metaLimit)
	}
	return b, err
}

// decode parses the description of the node with that gossip name and address.
func decode(name, address string, meta []byte) (Member, error) {
	var p gossippb.Meta
	if err := proto.Unmarshal(meta, &p); err != nil {
		return Member{}, fmt.Errorf("%w: %w", ErrMeta, err)
	}
	m := Member{
		Node: p.GetNode(), Cluster: p.GetCluster(), Incarnation: p.GetIncarnation(), Version: p.GetVersion(),
		Zone: p.GetZone(), Roles: p.GetRoles(), Gossip: address, Peer: p.GetPeer(), Leaving: p.GetLeaving(),
		Name: p.GetName(), Expect: int(p.GetExpect()), Ballot: p.GetBallot(), Light: p.GetLight(),
		Signature: p.GetSignature(),
	}
	switch {
	case p.GetProtocol() != Protocol:
		return m, fmt.Errorf("%w: %d, here it is %d (version %s)", ErrProtocol, p.GetProtocol(), Protocol, p.GetVersion())
	case m.Node == "" || m.Incarnation == 0 || m.name() != name:
		return m, fmt.Errorf("%w: node %q calls itself %q", ErrMeta, name, m.name())
	}
	return m, nil
}

// view is the set of nodes that gossip knows. It is pure.
type view struct {
	self    Member
	alive   map[string]Member // alive, by name
	lost    map[string]Member // by node: no incarnation is alive, and the last did not announce leaving
	maxLost int               // limit on lost
	genuine func(Member) bool // see Config.Genuine; may be nil
}

func newView(self Member, most int) *view {
	return &view{self: self, alive: map[string]Member{}, lost: map[string]Member{}, maxLost: most}
}

// admits returns an error if the node belongs to another cluster.
func (v *view) admits(m Member) error {
	if m.Cluster != "" && v.self.Cluster != "" && m.Cluster != v.self.Cluster {
		return fmt.Errorf("%w: node %s belongs to %s, this one to %s", ErrCluster, m.Node, m.Cluster, v.self.Cluster)
	}
	return nil
}

func (v *view) joined(m Member) {
	v.alive[m.name()] = m
	delete(v.lost, m.Node)
}

// gone records the end of an incarnation. Unless the node announced that it leaves, it
// counts as lost and is dialed again.
func (v *view) gone(m Member) {
	delete(v.alive, m.name())
	if m.Leaving || m.Node == v.self.Node {
		return
	}
	if _, alive := v.last(m.Node); !alive && len(v.lost) < v.maxLost {
		v.lost[m.Node] = m
	}
}

// last returns the node's latest live incarnation.
func (v *view) last(node string) (last Member, ok bool) {
	for _, m := range v.alive {
		if m.Node == node && (!ok || m.Incarnation > last.Incarnation) {
			last, ok = m, true
		}
	}
	return last, ok
}

// members returns the latest incarnation of every live node, this one included, sorted
// by id.
func (v *view) members() []Member {
	by := map[string]Member{v.self.Node: v.self}
	for _, m := range v.alive {
		if v.genuine != nil && !v.genuine(m) {
			continue
		}
		if b, ok := by[m.Node]; !ok || m.Incarnation >= b.Incarnation && m.Node != v.self.Node {
			by[m.Node] = m
		}
	}
	return slices.SortedFunc(maps.Values(by), func(a, b Member) int { return cmp.Compare(a.Node, b.Node) })
}

// cluster returns this node's cluster id, or else that of the first member that has
// one.
func (v *view) cluster() string {
	if v.self.Cluster != "" {
		return v.self.Cluster
	}
	for _, m := range v.members() {
		if m.Cluster != "" {
			return m.Cluster
		}
	}
	return ""
}

// dialTargets returns the addresses of seeds and lost members at which no node is
// alive.
func (v *view) dialTargets(seeds []string) []string {
	there := map[string]bool{v.self.Gossip: true}
	for _, m := range v.alive {
		there[m.Gossip] = true
	}
	var calls []string
	for _, address := range seeds {
		if !there[address] {
			calls = append(calls, address)
		}
	}
	for _, m := range v.lost {
		if !there[m.Gossip] {
			calls = append(calls, m.Gossip)
		}
	}
	slices.SortFunc(calls, strings.Compare)
	return slices.Compact(calls)
}
