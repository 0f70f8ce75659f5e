package shard

import (
	"fmt"
	"slices"

	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"

	shardpb "github.com/rookery-im/rookery/proto/rookery/shard/v1"
)

// change either installs a fully loaded snapshot in place of a replica's state, or retires a
// replica. It takes effect atomically, when the log saves its checkpoint.
type change struct {
	install *incoming
	retire  *RaftGroup

	was *RaftGroup // the replica that the snapshot replaces, if any; it is out of the Set during the change
	cp  Checkpoint
}

func (c change) group() uint32 {
	if c.install != nil {
		return c.install.space.Group
	}
	return c.retire.id
}

// changePending reports whether a change of the group is queued or being saved.
func (s *Set) changePending(group uint32) bool {
	return slices.ContainsFunc(s.changes, func(c change) bool { return c.group() == group })
}

// install queues the switch to a snapshot that is fully loaded.
func (s *Set) install(in *incoming) { s.changes = append(s.changes, change{install: in}) }

// retire queues the deletion of a replica that its group has removed.
func (s *Set) retire(g *RaftGroup) {
	if g.leaving {
		return
	}
	g.leaving = true
	s.changes = append(s.changes, change{retire: g})
}

// maybeChange starts saving the queued changes. It waits for a running checkpoint, which would
// otherwise save outdated indexes after them.
func (s *Set) maybeChange() {
	if len(s.changes) == 0 || s.saving || s.writing() || s.err != nil {
		return
	}
	if f := s.checkpoint.frozen; f != nil {
		f.Expedite()
		return
	}
	var now, later []change
	var cps []Checkpoint
	for _, c := range s.changes {
		switch {
		case slices.ContainsFunc(now, func(other change) bool { return other.group() == c.group() }):
			later = append(later, c)
		case c.cp.Data != nil || s.prepare(&c):
			now, cps = append(now, c), append(cps, c.cp)
		}
	}
	s.changes = append(now, later...)
	if len(cps) == 0 {
		return
	}
	s.saving = true
	s.background.job(WorkChange, func() func() {
		err := s.config.Log.SaveCheckpoints(cps)
		return func() { s.changesSaved(len(cps), err) }
	})
}

// prepare takes the group out of the Set and builds the change's checkpoint. It returns false
// if the change is obsolete.
func (s *Set) prepare(c *change) bool {
	var err error
	if g := c.retire; g != nil {
		desc := descriptor{retired: append(slices.Clone(g.retired), g.Replica()), version: g.version}
		s.remove(g)
		s.retired[g.id] = desc
		c.cp = Checkpoint{Group: g.id, ConfState: &raftpb.ConfState{}, Reset: true}
		c.cp.Data, err = desc.encode()
	} else {
		in := c.install
		g := s.groups[in.space.Group]
		outdated := g != nil && (g.applied >= in.offer.GetIndex() || g.Replica() != in.message.GetReplica())
		if outdated || s.isRetired(in.space.Group, in.message.GetReplica()) {
			s.spaces.discard(in.space)
			s.receiver.acknowledge(in, &shardpb.ChunkAck{Aborted: true})
			return false
		}
		desc := descriptor{id: in.message.GetReplica(), replicas: decodeReplicas(in.offer.GetReplicas()), version: in.space.Version,
			snapshotTerm: in.offer.GetTerm(), retired: s.retired[in.space.Group].retired}
		if g != nil {
			desc.retired = g.retired
			s.remove(g)
			c.was = g
		}
		c.cp = Checkpoint{Group: in.space.Group, Index: in.offer.GetIndex(), Term: in.offer.GetIndexTerm(), ConfState: in.conf}
		c.cp.Data, err = desc.encode()
	}
	if err != nil {
		s.fail(err)
	}
	return err == nil
}

// remove stops ticking a group and delivering messages to it. No group may wait for a sync.
func (s *Set) remove(g *RaftGroup) {
	g.becomeFollower(dropNotLeading)
	delete(s.groups, g.id)
	is := func(other *RaftGroup) bool { return other == g }
	s.order = slices.DeleteFunc(s.order, is)
	s.dirty = slices.DeleteFunc(s.dirty, is)
	s.intake = slices.DeleteFunc(s.intake, is)
	g.dirty, g.queuedWork = false, false
	s.sender.endWhere(func(o *outgoing) bool { return o.group == g })
	if s.config.Retire != nil {
		s.config.Retire(g.id, g.machine)
	}
}

// changesSaved finishes the first n changes. If the log could not save them, they stay queued
// until it is repaired.
func (s *Set) changesSaved(n int, err error) {
	s.saving = false
	if err != nil {
		s.fail(wrapLog("save changes", err))
		return
	}
	done := slices.Clone(s.changes[:n])
	s.changes = slices.Delete(s.changes, 0, n)
	for _, c := range done {
		if c.retire != nil {
			s.config.Logger.Info("replica removed from this node", "group", c.retire.id, "replica", c.retire.Replica())
			s.spaces.discardUsed(KeySpace{c.retire.id, c.retire.version})
			continue
		}
		if err := s.openInstalled(c); err != nil {
			s.fail(err)
			return
		}
	}
}

// openInstalled restarts a group from the snapshot that was just installed.
func (s *Set) openInstalled(c change) error {
	id := c.cp.Group
	g, err := openAt(s, id, c.cp)
	if err != nil {
		return err
	}
	if c.was != nil {
		s.spaces.discardUsed(KeySpace{id, c.was.version})
		*c.was = *g // machines keep pointers to their groups
		g = c.was
	}
	if g.machine, err = s.config.Machine(g, g.version); err != nil {
		return fmt.Errorf("shard: group %d: machine: %w", id, err)
	}
	delete(s.retired, id)
	s.add(g)
	s.config.Metrics.Snapshots.WithLabelValues("taken").Inc()
	s.config.Logger.Info("snapshot installed", "group", id, "index", g.applied)
	s.receiver.acknowledge(c.install, &shardpb.ChunkAck{Number: c.install.written, Index: g.applied})
	g.markDirty()
	return nil
}

func (s *Set) isRetired(group uint32, replica uint64) bool {
	if g := s.groups[group]; g != nil {
		return slices.Contains(g.retired, replica)
	}
	return replica == raft.None || slices.Contains(s.retired[group].retired, replica)
}
