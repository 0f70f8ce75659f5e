package node

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/rookery-im/rookery/actors/group"
	"github.com/rookery-im/rookery/actors/host"
	"github.com/rookery-im/rookery/actors/user"
	"github.com/rookery-im/rookery/cluster/control"
	"github.com/rookery-im/rookery/cluster/logrepair"
	"github.com/rookery-im/rookery/cluster/mux"
	"github.com/rookery-im/rookery/cluster/placement"
	"github.com/rookery-im/rookery/cluster/rebalance"
	"github.com/rookery-im/rookery/cluster/shard"
	"github.com/rookery-im/rookery/internal/limits"
	"github.com/rookery-im/rookery/persistence/datadir"
	"github.com/rookery-im/rookery/persistence/mailbox"
)

func (n *Node) openShards() error {
	log, store, rows := n.storage()
	if n.dir.Origin() == datadir.Joins && n.dir.New() && len(log.Groups()) > 0 {
		return fmt.Errorf("node: %s holds a partly created cluster, so it cannot join another: start without join, or use another data directory", n.dir.Path())
	}
	found := n.countShards(log)
	n.openRouter()
	n.raftOut = shard.NewBatcher(byte(mux.Raft), byte(mux.RaftIdle), n.mux.SendUnreliable)
	var err error
	if n.replicas, err = shard.New(shard.Config{
		Log: log, Store: store, Node: n.dir.Node(), InitialGroups: found, Machine: n.machines(), Retire: n.retire, Post: n.conns.Post,
		Send: n.raftOut.Add, SendSnapshot: n.mux.Sender(mux.Snapshot), Rows: rows, OnLead: n.router.BecameLeader, RunLoop: n.runLoopUntil,
		Holders:         func(group uint32) []string { return rebalance.Wanted(n.agent.View(), group) },
		CheckpointEvery: n.cfg.CheckpointEvery, CheckpointBytes: n.cfg.CheckpointBytes, CheckpointLog: n.cfg.CheckpointLog,
		OverlayBound: overlayFactor * n.cfg.CheckpointBytes,
		Logger:       n.cfg.Log.With("part", "shard"), Metrics: shard.NewMetrics(n.registry),
	}); err != nil {
		return err
	}
	n.mux.Handle(mux.Raft, n.replicas.ReceiveRaft)
	n.mux.Handle(mux.RaftIdle, n.replicas.ReceiveRaft)
	n.mux.Handle(mux.Snapshot, n.replicas.ReceiveSnapshot)
	n.agent.SetReplicas(n.replicas)
	n.rebalancer = rebalance.New(n.dir.Node(), n.replicas, n.router.Degraded, n.cfg.Log.With("part", "rebalance"))
	n.repairer = &logrepair.Repairer{Replicas: n.replicas, Repair: n.log.Repair, Go: n.running.Go, Log: n.cfg.Log}
	if n.light() {
		return nil
	}
	return n.dir.Established()
}

// machines returns the factory of Raft state machines: control for the meta group,
// and an actor host for each shard.
func (n *Node) machines() func(*shard.RaftGroup, uint32) (shard.Machine, error) {
	n.system = host.NewSystem()
	if !n.light() {
		n.readers = n.store.NewReaders(limits.Loaders, limits.Loads, func() { n.conns.Post(func() {}) })
	}
	metrics := host.NewMetrics(n.registry)
	kinds := append(group.Kinds(group.Settings{
		TimeToLive: n.cfg.TimeToLive, ShardOf: n.shardOf,
		Members: cmp.Or(n.cfg.GroupMembers, limits.GroupMembers), DeliveriesPerSecond: cmp.Or(n.cfg.GroupDeliveries, limits.GroupDeliveries),
	}), user.Kind(n.cfg.users()), user.DirectoryKind())
	kinds = append(kinds, n.mediaKinds()...)
	return func(g *shard.RaftGroup, version uint32) (shard.Machine, error) {
		id := g.ID()
		if id == placement.Control {
			return n.openControl(g, version)
		}
		s, err := host.New(host.Config{
			Shard: id, Space: mailbox.Space{Shard: id, Version: version}, System: n.system, Store: n.store, Gateway: n.router.Output(id), Router: n.shards.Relay(),
			ShardOf: n.shardOf,
			Kinds:   kinds, Loader: n.readers, Level: n.agent.Level,
			Jobs: n.jobs, Webhooks: n.webhookFilter, WebhookQueue: n.cfg.Events.QueueBytes,
			Unreachable: n.router.Suspect,
			Now:         n.clock.LatestMillis, Expiry: n.clock.ExpiryMillis, Fail: n.fail, Idle: n.cfg.IdleActor,
			Log: n.cfg.Log.With("part", "host"), Metrics: metrics,
		})
		if err != nil {
			return nil, err
		}
		s.Bind(g)
		n.shards.Add(id, s)
		n.hosts = append(n.hosts, s)
		return s, nil
	}
}

// retire drops the state machine of a replica that was removed, or that restarts
// from a snapshot.
func (n *Node) retire(group uint32, m shard.Machine) {
	switch s := m.(type) {
	case *control.Control:
		n.agent.DetachMeta(s)
	case *host.Shard:
		n.system.Remove(s)
		n.jobs.Cancel(group)
		n.shards.Remove(group)
		n.hosts = slices.DeleteFunc(n.hosts, func(h *host.Shard) bool { return h == s })
	}
}

// openControl builds the state machine of the meta group.
func (n *Node) openControl(g *shard.RaftGroup, version uint32) (shard.Machine, error) {
	m, err := control.New(control.Config{
		Store: n.store, Space: version, Shards: n.shardCount.Load(), Cluster: n.dir.Cluster(), Self: n.agent.Self(), Changed: n.agent.Committed,
		Level: n.dir.Level(), Now: n.clock.Earliest, Logger: n.cfg.Log.With("part", "control"),
	})
	if err != nil {
		return nil, err
	}
	m.Attach(g)
	n.agent.AttachMeta(m, g.LeaderNode)
	return m, nil
}

// countShards determines the shard count. It returns the Raft groups to create: all
// of them if this start creates the cluster, otherwise none.
func (n *Node) countShards(log shard.Log) (found []uint32) {
	count := n.dir.Shards()
	if n.dir.Origin() == datadir.Creates && count == 0 {
		if count = shard.Shards(log); count == 0 {
			count = n.cfg.Shards
		}
	}
	n.shardCount.Store(count)
	if count != 0 && count != n.cfg.Shards {
		n.cfg.Log.Info("ignoring the shards setting: the count was fixed when the cluster was created", "shards", count)
	}
	if n.dir.Origin() != datadir.Creates || !n.dir.New() {
		return nil
	}
	for id := range count + 1 {
		found = append(found, id)
	}
	return found
}

// shardOf returns a user's shard, or 0 (no shard) until the cluster is known.
func (n *Node) shardOf(user string) uint32 {
	count := n.shardCount.Load()
	if count == 0 {
		return 0
	}
	return placement.ShardOf(user, count)
}
