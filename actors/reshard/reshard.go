// Package reshard copies restored rows into another number of shards. It runs after package
// era, which has made groups and branches agree, on stores that no node has opened.
//
// Most rows belong to one actor and name no shard. They move with their actor's id: those of
// users, media records, push tokens, group keys and directories. The others need work:
//
//	group, channel   its members' shard numbers change, and it gets new fan-out cursors
//	branch           it is divided by member, and merged with the parts of other branches
//	outbox           each step goes to the outbox from its recipient's shard to itself
//	job              it moves with the actor that caused it, and keeps its id
//	resume list      an id moves with its actor, or with the parts of its branch
//	quarantine       its rows and parked steps move with their actor
//	era              every shard gets it
//
// Any other row of a shard itself is refused, so that a new kind is never lost unnoticed.
package reshard

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"github.com/rookery-im/rookery/actors/actor"
	"github.com/rookery-im/rookery/actors/group"
	"github.com/rookery-im/rookery/actors/group/branch"
	"github.com/rookery-im/rookery/actors/host"
	"github.com/rookery-im/rookery/internal/domain/job"
	"github.com/rookery-im/rookery/persistence/mailbox"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// Config describes both sides. Rows are in version 0 of each shard's key space.
type Config struct {
	From, To             host.Store
	FromShards, ToShards uint32
	// ShardOf returns an actor's shard in To.
	ShardOf func(id string) uint32
	// Yield is called between rows, when no scan of To is open. An error ends the work.
	Yield func() error
}

type copier struct {
	Config
	branches map[string][]uint32 // by group: the old shards that have a branch
	steps    map[uint32]uint64   // the last number in each new shard's outbox to itself
	queues   map[job.Ref]*storepb.JobQueueRow
}

// Copy copies all shards, and the meta group's rows as they are.
func Copy(cfg Config) error {
	c := &copier{Config: cfg, branches: map[string][]uint32{}, steps: map[uint32]uint64{}, queues: map[job.Ref]*storepb.JobQueueRow{}}
	for n := range cfg.FromShards + 1 {
		if err := c.each(space(n).Prefix(), c.copyRow); err != nil {
			return fmt.Errorf("reshard: shard %d: %w", n, err)
		}
	}
	for _, id := range slices.Sorted(maps.Keys(c.branches)) {
		if err := c.copyBranches(id); err != nil {
			return fmt.Errorf("reshard: the branches of %s: %w", id, err)
		}
	}
	return nil
}

func space(shard uint32) mailbox.Space { return mailbox.Space{Shard: shard} }

func rowsOf(store host.Store, shard uint32, id string) actor.Rows {
	return host.StoredRows(store, space(shard)).Local(id)
}

// row is one row of From. Its slices are valid during one visit.
type row struct {
	shard         uint32
	actor         string
	kind          mailbox.Kind
	suffix, value []byte
}

func (c *copier) each(prefix []byte, visit func(row) error) (err error) {
	scanErr := c.From.Scan(prefix, nil, func(key, value []byte) bool {
		in, id, kind, suffix, splitErr := mailbox.Split(key)
		if err = splitErr; err == nil {
			err = cmp.Or(visit(row{in.Shard, id, kind, suffix, value}), c.Yield())
		}
		return err == nil
	})
	return cmp.Or(err, scanErr)
}

func (c *copier) put(shard uint32, r row) {
	c.To.Put(space(shard).Key(r.actor, r.kind, r.suffix...), r.value)
}

func (c *copier) copyRow(r row) (err error) {
	switch of, isBranch := branch.GroupOf(r.actor); {
	case r.shard == 0:
		c.put(0, r)
	case r.actor == "":
		return c.copyOwnRow(r)
	case isBranch:
		if list := c.branches[of]; len(list) == 0 || list[len(list)-1] != r.shard {
			c.branches[of] = append(list, r.shard)
		}
	case group.IsGroup(r.actor):
		r.value, err = group.ReshardRow(rowsOf(c.From, r.shard, r.actor), r.kind, r.value, c.ShardOf)
		fallthrough
	default:
		c.put(c.ShardOf(r.actor), r)
	}
	return err
}

// copyBranches makes all new branches of one group.
func (c *copier) copyBranches(of string) error {
	id, parts := branch.ID(of), map[uint32][]actor.Rows{}
	for _, old := range c.branches[of] {
		rows := rowsOf(c.From, old, id)
		split, err := branch.NewSplit(of, rows, c.ShardOf)
		_, active, getErr := rowsOf(c.From, old, "").Get(byte(mailbox.Resume), []byte(id))
		if err = cmp.Or(err, getErr); err != nil {
			return err
		}
		for _, n := range split.Shards() {
			if parts[n] = append(parts[n], rows); active {
				c.put(n, row{kind: mailbox.Resume, suffix: []byte(id)})
			}
		}
		if err := c.each(space(old).User(id), func(r row) error {
			takers, err := split.Takers(r.kind, r.suffix)
			for _, n := range takers {
				c.put(n, r)
			}
			return err
		}); err != nil {
			return err
		}
	}
	for n, from := range parts {
		mutations, err := branch.Finish(of, rowsOf(c.To, n, id), from)
		if err != nil {
			return err
		}
		for _, m := range mutations {
			c.To.Put(append(space(n).User(id), m.GetRow().GetKey()...), m.GetRow().GetValue())
		}
	}
	return nil
}
