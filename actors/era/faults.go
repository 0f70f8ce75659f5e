package era

import (
	"cmp"

	"github.com/rookery-im/rookery/actors/actor"
	"github.com/rookery-im/rookery/actors/group/branch"
	"github.com/rookery-im/rookery/actors/internal/guard"
	"github.com/rookery-im/rookery/persistence/mailbox"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// Faulty is an actor whose code has failed on restored rows.
type Faulty struct{ Actor, Cause string }

// place names an actor. The branches of a group have one id in all shards.
type place struct {
	shard uint32
	id    string
}

// try runs an actor's code, and writes its output. If the code fails, the actor is skipped from now on.
// try returns only an error of the store.
func (c *converter) try(n uint32, id string, code func() (actor.Output, error)) error {
	err := c.call.Run(id, func() error {
		out, err := code()
		if err = cmp.Or(err, out.Err); err != nil {
			return err
		}
		return c.write(n, out)
	})
	f := guard.AsFault(err)
	if f == nil {
		return err
	}

	if !c.isSkipped(n, id) {
		c.skipped[place{n, id}] = &storepb.QuarantineRow{OwesEra: !c.converted}
		if c.Skipped != nil {
			c.Skipped(Faulty{id, f.Cause})
		}
	}
	return nil
}

// convert is try for an actor that is not skipped.
func (c *converter) convert(n uint32, id string, code func() (actor.Output, error)) error {
	if c.isSkipped(n, id) {
		return nil
	}
	return c.try(n, id, code)
}

func (c *converter) isSkipped(n uint32, id string) bool { return c.skipped[place{n, id}] != nil }

// readParked moves into the queue the steps that waited for quarantined actors. They are older than those in the outboxes.
func (c *converter) readParked(n uint32) error {
	return c.eachStep(n, mailbox.Parked, func(suffix []byte, step *storepb.Step) error {
		c.Store.Delete(mailbox.Space{Shard: n}.Key("", mailbox.Parked, suffix...))
		return c.pending.push(step)
	})
}

// park keeps a step for a skipped actor.
func (c *converter) park(n uint32, step *storepb.Step) error {
	row := c.skipped[place{n, step.GetTo()}]
	value, err := step.MarshalVTStrict()
	c.Store.Put(mailbox.Space{Shard: n}.Key("", mailbox.Parked, mailbox.ParkedSuffix(step.GetTo(), row.GetNext())...), value)
	row.Next++
	return err
}

// storeSkipped makes the shard's first leader quarantine the skipped actors. A branch owes nothing: its
// group's next transfer takes it into the era.
func (c *converter) storeSkipped(n uint32) error {
	for at, row := range c.skipped {
		owesWork := row.GetOwesEra() || row.GetNext() > 0
		if _, isBranch := branch.GroupOf(at.id); at.shard != n || isBranch || !owesWork {
			continue
		}
		value, err := row.MarshalVTStrict()
		if err != nil {
			return err
		}
		c.Store.Put(mailbox.Space{Shard: n}.Key("", mailbox.Quarantine, []byte(at.id)...), value)
	}
	return nil
}
