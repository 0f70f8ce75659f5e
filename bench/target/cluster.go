package target

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/rookery-im/rookery/bench/load/endpoint"
	"github.com/rookery-im/rookery/bench/machine"
)

// replicatedTimeout is how long a new cluster may take to have all its replicas:
// with a node's 64 shards a few seconds, with 256 up to a minute.
const replicatedTimeout = 2 * time.Minute

// Placement is where a cluster's replicas are, according to its status.
type Placement struct {
	Cluster         string      `json:"cluster"`
	FullyReplicated bool        `json:"fullyReplicated"`
	Members         []Member    `json:"members"`
	Groups          []RaftGroup `json:"groups"`
}

// Member is one node of a cluster.
type Member struct {
	Number uint16 `json:"number"`
	Node   string `json:"node"`
}

// RaftGroup is one Raft group's placement, by node number. Group 0 is the meta group; the others
// are shards.
type RaftGroup struct {
	Group    uint32   `json:"group"`
	Leader   uint16   `json:"leader"`
	Wanted   []uint16 `json:"wanted"` // the nodes that should hold it; the first should lead
	Replicas []struct {
		Number  uint16 `json:"number"`
		Learner bool   `json:"learner"`
	} `json:"replicas"`
}

// Settled reports whether every group has exactly its wanted replicas and its wanted leader.
func (p Placement) Settled() bool {
	return p.FullyReplicated && !slices.ContainsFunc(p.Groups, func(g RaftGroup) bool { return !g.settled() })
}

func (g RaftGroup) settled() bool {
	for _, r := range g.Replicas {
		if r.Learner || !slices.Contains(g.Wanted, r.Number) {
			return false
		}
	}
	return len(g.Replicas) == len(g.Wanted) && len(g.Wanted) > 0 && g.Leader == g.Wanted[0]
}

// Shards is the number of them.
func (p Placement) Shards() int {
	return len(slices.DeleteFunc(slices.Clone(p.Groups), func(g RaftGroup) bool { return g.Group == 0 }))
}

// Moved counts the replicas of shards that are where none was before.
func (p Placement) Moved(before Placement) (n int) {
	type place struct {
		group uint32
		node  uint16
	}
	had := map[place]bool{}
	for _, g := range before.Groups {
		for _, r := range g.Replicas {
			had[place{g.Group, r.Number}] = true
		}
	}
	for _, g := range p.Groups {
		for _, r := range g.Replicas {
			if g.Group != 0 && !had[place{g.Group, r.Number}] {
				n++
			}
		}
	}
	return n
}

// Placement of the cluster that the node is in.
func (n *Node) Placement(ctx context.Context) (p Placement, err error) {
	err = n.do(ctx, http.MethodGet, "/v1/status", nil, &p)
	return p, err
}

// Storage returns the replicas of a shard, and whether history is on. Each is zero if the server does not say.
func (n *Node) Storage(ctx context.Context) (replicas int, history bool) {
	if p, err := n.Placement(ctx); err == nil {
		for _, g := range p.Groups {
			if g.Group != 0 {
				replicas = max(replicas, len(g.Wanted))
			}
		}
	}

	type setting struct{ Name, Value string }
	var list struct{ Settings []setting }
	if err := n.do(ctx, http.MethodGet, "/v1/settings", nil, &list); err == nil {
		history = slices.ContainsFunc(list.Settings, func(s setting) bool { return s.Name == "history" && s.Value != "off" && s.Value != "" })
	}
	return replicas, history
}

// Join starts one more node of a cluster that was started here, and waits until
// it is ready, not until it has any replica.
func (n *Node) Join(ctx context.Context) error {
	if n.own == nil || n.own.next.Binary == "" {
		return errors.New("target: only a cluster started by the bench itself can be given more nodes: use --self --nodes 3")
	}
	n.own.next.earlier = len(n.All())
	other, err := Self(ctx, n.own.next)
	if err == nil {
		n.Others = append(n.Others, other)
	}
	return err
}

// grow starts the other nodes of the cluster, and waits until losing one of them
// would lose nothing.
func (n *Node) grow(ctx context.Context, cfg SelfConfig, gossip string) error {
	n.own.next = cfg
	n.own.next.Nodes, n.own.next.Extra = 1, append(slices.Clone(cfg.Extra), "--join", gossip)
	n.own.next.Joinable, n.own.next.CopyOf = false, ""
	if cfg.Nodes < 2 {
		return nil
	}
	for len(n.Others) < cfg.Nodes-1 {
		if err := n.Join(ctx); err != nil {
			return err
		}
	}
	n.Set = append(n.Set, fmt.Sprintf("%d nodes", cfg.Nodes))
	ctx, cancel := context.WithTimeout(ctx, replicatedTimeout)
	defer cancel()
	for {
		p, err := n.Placement(ctx)
		if err == nil && p.FullyReplicated {
			return nil
		}
		select {
		case <-ctx.Done():
			return errors.Join(errors.New("target: the cluster did not get all its replicas"), err)
		case <-time.After(50 * time.Millisecond):
		}
	}
}

// Addresses returns the endpoints of all nodes.
func (n *Node) Addresses() []endpoint.Endpoint {
	all := slices.Clone(n.Endpoints)
	for _, other := range n.Others {
		all = append(all, other.Endpoints...)
	}
	return all
}

// Reading is the metrics of one node at one time.
type Reading struct {
	Node    *Node
	At      time.Time
	Metrics Metrics
}

// ReadEach returns the metrics of each node.
func (n *Node) ReadEach(ctx context.Context) (all []Reading, err error) {
	for _, node := range n.All() {
		m, err := node.Admin.Metrics(ctx)
		if err != nil {
			return nil, err
		}
		all = append(all, Reading{node, time.Now(), m})
	}
	return all, nil
}

// Sum adds up the metrics of several nodes. For a quantile, it takes the highest value.
func Sum(all []Reading) Metrics {
	sum := Metrics{}
	for _, r := range all {
		for name, v := range r.Metrics {
			if strings.Contains(name, "{quantile=") {
				sum[name] = max(sum[name], v)
			} else {
				sum[name] += v
			}
		}
	}
	return sum
}

// Metrics returns the metrics of all nodes, combined by Sum.
func (n *Node) Metrics(ctx context.Context) (Metrics, error) {
	all, err := n.ReadEach(ctx)
	if err != nil {
		return nil, err
	}
	return Sum(all), nil
}

// processes of all nodes together, on this machine.
func (n *Node) processes() (machine.Process, error) {
	sum, err := machine.ReadProcess(n.About.PID)
	if err != nil {
		return sum, err
	}
	for _, other := range n.Others {
		p, err := other.processes()
		if err != nil {
			return sum, err
		}
		sum.CPU += p.CPU
		sum.Resident += p.Resident
		sum.Anonymous += p.Anonymous
		sum.BytesWritten += p.BytesWritten
		sum.BytesRead += p.BytesRead
		sum.Cancelled += p.Cancelled
	}
	return sum, nil
}
