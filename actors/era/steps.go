package era

import (
	"cmp"
	"encoding/binary"
	"fmt"

	"github.com/rookery-im/rookery/actors/actor"
	"github.com/rookery-im/rookery/actors/group"
	"github.com/rookery-im/rookery/actors/host"
	"github.com/rookery-im/rookery/persistence/mailbox"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// readOutbox empties a shard's outbox, and moves into the queue the steps that their destinations have not taken.
func (c *converter) readOutbox(n uint32) error {
	return c.eachStep(n, mailbox.Outbox, func(suffix []byte, step *storepb.Step) error {
		c.Store.Delete(mailbox.Space{Shard: n}.Key("", mailbox.Outbox, suffix...))
		if len(suffix) != 12 || c.shards[binary.BigEndian.Uint32(suffix)] == nil {
			return fmt.Errorf("damaged: an outbox row has the key %x", suffix)
		}
		var taken storepb.InboxMark
		mark, _, err := c.shards[binary.BigEndian.Uint32(suffix)].Get(byte(mailbox.Inbox), mailbox.U32(n))
		if err = cmp.Or(err, taken.UnmarshalVT(mark)); err != nil || binary.BigEndian.Uint64(suffix[4:]) <= taken.GetNumber() {
			return err
		}
		return c.pending.push(step)
	})
}

// deliver delivers the pending steps of all shards, and those that they cause.
func (c *converter) deliver(uint32) error {
	for !c.pending.empty() {
		step, err := c.pending.pop()
		if err != nil {
			return err
		}
		if err := cmp.Or(c.deliverStep(step), c.Yield()); err != nil {
			return fmt.Errorf("a step for %s: %w", step.GetTo(), err)
		}
	}
	return nil
}

// deliverStep leaves receipts and steps for groups to the running node. A receipt may be shown
// twice, and a group's new event must have an order of the new era.
func (c *converter) deliverStep(step *storepb.Step) error {
	id := step.GetTo()
	n, rows, in := c.ShardOf(id), c.rowsOf(id), actor.Relayed{Step: step}
	if group.IsGroup(id) || step.GetWatermark() != nil {
		c.given[n]++
		put := &storepb.OutboxPut{Shard: n, Number: c.given[n], Step: step}
		return c.write(n, actor.Output{Mutations: []*storepb.Mutation{{Op: &storepb.Mutation_OutboxPut{OutboxPut: put}}}})
	}

	err := c.convert(n, id, func() (actor.Output, error) {
		core, err := c.load(c.kindsFor(step), id)
		if err != nil {
			return actor.Output{}, err
		}
		return runStep(c.ctx, core, rows, in)
	})
	if err == nil && c.isSkipped(n, id) {
		return c.park(n, step)
	}
	return err
}

func runStep(ctx actor.Context, core actor.Core, rows actor.Rows, in actor.Input) (actor.Output, error) {
	if err := core.Prepare(in, rows); err != nil {
		return actor.Output{}, err
	}
	ctx.Rows = rows
	out := core.Step(ctx, in)
	return out, out.Err
}

// write applies all of an actor's mutations or none, and keeps the steps that it relays. Its other effects are
// hints, notifications, or answers that no client waits for.
func (c *converter) write(n uint32, out actor.Output) error {
	var all []mailbox.Mutation
	for _, m := range out.Mutations {
		data, err := m.MarshalVTStrict()
		if err != nil {
			return err
		}
		checked, err := mailbox.ReadMutation(data)
		if err != nil {
			return err
		}
		all = append(all, checked)
	}

	expander := mailbox.NewExpander(mailbox.Space{Shard: n})
	for _, m := range all {
		expander.Expand(m, rewriter{c.Store})
	}
	for _, e := range out.Effects {
		if relay, ok := e.(actor.Relay); ok {
			if err := c.pending.push(relay.Step); err != nil {
				return err
			}
		}
	}
	return nil
}

// rewriter declares no key as new, because outbox numbers are used again.
type rewriter struct{ host.Store }

func (w rewriter) PutNew(key, value []byte) { w.Put(key, value) }
