package sim

import (
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/rookery-im/rookery/cluster/control"
	"github.com/rookery-im/rookery/cluster/control/metarpc"
	"github.com/rookery-im/rookery/cluster/placement"
	"github.com/rookery-im/rookery/cluster/shard"
	controlpb "github.com/rookery-im/rookery/proto/rookery/control/v1"
)

// agent is a node's membership in its cluster, for one incarnation. It stands in for
// cluster/agent, and uses the real cluster/control/metarpc.
type agent struct {
	node          *node
	metarpc       *metarpc.Client
	admission     *metarpc.Admission
	broadcaster   *metarpc.Broadcaster
	machine       *control.Control // nil where there is no replica of group 0
	lead          func() string    // who leads group 0, as the replica here knows
	view          *control.View    // nil where nothing is known
	nextHeartbeat micros
}

func newAgent(n *node) *agent {
	s := &agent{node: n, lead: func() string { return "" }}
	s.metarpc = metarpc.New(metarpc.Config{
		Self: n.name, Now: n.world.mono(), Send: s.send, Handler: s.answer, Leads: s.leads, Leader: func() string { return s.lead() }, Others: s.others,
	})
	log := slog.New(slog.DiscardHandler)
	s.admission = metarpc.NewAdmission(s.metarpc, s.admitted, s.refused, log)
	s.broadcaster = metarpc.NewBroadcaster(metarpc.BroadcasterConfig{
		Self: n.name, Client: s.metarpc, View: func() *control.View { return s.view }, Apply: s.take, Confirm: func() {},
		Admitted: func() bool { return n.belongs }, SendAll: s.sendAll, SendUnreliable: s.sendUnreliable, Log: log,
	})
	s.loadView()
	s.admission.Begin(n.member())
	return s
}

// member is the node as it describes itself.
func (n *node) member() control.Member {
	return control.Member{
		Node: n.name, Incarnation: uint64(max(n.incarnation, 1)), Peer: fmt.Sprintf("n%d:1", n.number), Roles: n.roles(),
		Supports: newestLevel(), Limits: n.limits(), Stated: n.stated(),
	}
}

// loadView applies the view that an earlier incarnation saved.
func (s *agent) loadView() {
	if s.node.kept == nil {
		return
	}
	v, err := control.Decode(s.node.kept)
	if err != nil {
		s.node.world.fault("n%d: the view that it kept: %w", s.node.number, err)
		return
	}
	s.take(v)
}

func (s *agent) tick() {
	if s.machine != nil {
		s.machine.Tick()
	}
	now := s.node.world.mono()
	s.metarpc.Tick(now)
	s.admission.Tick(now)
	s.admission.Complete(s.view)
	if s.node.world.now < s.nextHeartbeat {
		return
	}
	s.nextHeartbeat = s.node.world.now + metarpc.HeartbeatInterval.Microseconds()
	if s.leads() && s.machine.Ready() {
		s.broadcaster.Heartbeat(s.linked())
	}
}

func (s *agent) leads() bool { return s.machine != nil && s.machine.Leads() }

// linked are all other nodes that gossip has seen.
func (s *agent) linked() (nodes []string) {
	for _, n := range s.node.world.nodes[1:] {
		if n != s.node && !n.gone {
			nodes = append(nodes, n.name)
		}
	}
	return nodes
}

// others are the nodes that may know the leader of group 0.
func (s *agent) others() (nodes []string) {
	for _, name := range wanted(s.view, 0) {
		if name != s.node.name {
			nodes = append(nodes, name)
		}
	}
	for _, name := range s.linked() {
		if !slices.Contains(nodes, name) {
			nodes = append(nodes, name)
		}
	}
	return nodes
}

// wanted are the nodes that ought to hold a group by a view.
func wanted(v *control.View, group uint32) (nodes []string) {
	for _, number := range v.Of(group) {
		if m, ok := v.Member(number); ok {
			nodes = append(nodes, m.Node)
		}
	}
	return nodes
}

func (s *agent) answer(from string, ask *controlpb.Request, done func(*controlpb.Response)) {
	if ask.GetView() != nil {
		s.broadcaster.ServeView(s.view, from, ask.GetKnownView(), done)
		return
	}
	leader := s.lead()
	if leader == s.node.name {
		leader = ""
	}
	metarpc.Serve(s.machine, leader, from, ask, done)
}

// open makes the machine of group 0.
func (s *agent) open(r *replica, g *shard.RaftGroup, version uint32) (err error) {
	n := s.node
	if r.control, err = control.New(control.Config{
		Store: n.rows, Space: version, Shards: uint32(n.world.shape.shards), Cluster: clusterID, Self: n.member(), Level: newestLevel(), Changed: s.committed,
		Now: func() time.Time { return time.UnixMilli(int64(n.latest())) }, Exact: g.Exact,
	}); err != nil {
		return err
	}
	r.control.Attach(r)
	r.machine, s.machine, s.lead = r.control, r.control, g.LeaderNode
	return nil
}

// committed takes a view that this node's own replica of group 0 has.
func (s *agent) committed(v *control.View) {
	if v.Version == 0 {
		return
	}
	if r := s.node.shards[placement.Control]; r != nil && r.first {
		s.node.world.fence.charter.agreed(s.node, v)
	}
	was := s.view
	s.take(v)
	s.broadcaster.Remember(s.view)
	if s.leads() {
		s.broadcaster.Broadcast(was, v)
	}
}

// take adopts a view, unless it is older.
func (s *agent) take(v *control.View) {
	n := s.node
	if !v.Newer(s.view) {
		return
	}
	s.view = v
	if n.clock != nil {
		n.clock.SetVoters(v.OtherDataNodes(n.name), true)
	}
	n.note("knows view %d", v.Version)
	n.world.fence.charter.taken(n, v)
	n.world.after(n.slow+n.world.between(millisecond, 60*millisecond), s.keep)
	if me, ok := v.Node(n.name); ok && me.State == control.Lost {
		s.admission.Rejoin()
	}
}

// keep saves the view, unless this incarnation has ended.
func (s *agent) keep() {
	n := s.node
	if !n.up || n.agent != s {
		return
	}
	var err error
	if n.kept, err = s.view.Encode(); err != nil {
		n.world.fault("n%d: encode its view: %w", n.number, err)
	}
}

// admitted records the node's membership.
func (s *agent) admitted(v *control.View) error {
	n := s.node
	me, ok := v.Node(n.name)
	if !ok {
		return fmt.Errorf("%w: it is not in the view that it was given", control.ErrNoMember)
	}
	n.world.fence.charter.admitted(n, me.Number)
	if !n.belongs {
		n.belongs = true
		n.routing.open()
	}
	s.take(v)
	return nil
}

// refused ends the process of a node that the cluster has permanently refused.
func (s *agent) refused(err error) {
	n := s.node
	if !errors.Is(err, control.ErrRemoved) || !n.retired {
		n.world.fault("n%d is refused: %w", n.number, err)
		return
	}
	n.world.after(0, n.lose)
}

func (s *agent) send(to string, w *controlpb.Message) error {
	world, other := s.node.world, s.node.world.named[to]
	data, err := proto.Marshal(w)
	if err != nil {
		return fmt.Errorf("sim: encode a control message: %w", err)
	}
	if !world.net.reliable(s.node.number, other.number, func() { other.agent.receive(s.node.name, data) }, nil) {
		return errFull
	}
	return nil
}

func (s *agent) sendAll(to []string, w *controlpb.Message) {
	for _, node := range to {
		_ = s.send(node, w) // the node asks after the next heartbeat
	}
}

func (s *agent) sendUnreliable(to string, w *controlpb.Message) {
	world, other := s.node.world, s.node.world.named[to]
	data, err := proto.Marshal(w)
	if err != nil {
		world.fault("n%d: encode a control message: %w", s.node.number, err)
		return
	}
	world.net.loose(s.node.number, other.number, func() { other.agent.receive(s.node.name, data) })
}

func (s *agent) receive(from string, data []byte) {
	w := &controlpb.Message{}
	if err := proto.Unmarshal(data, w); err != nil {
		s.node.world.fault("n%d: decode a control message: %w", s.node.number, err)
		return
	}
	s.broadcaster.Handle(from, w)
}
