package era

import (
	"bytes"
	"slices"
	"time"

	"github.com/rookery-im/rookery/actors/actor"
	"github.com/rookery-im/rookery/actors/host"
	"github.com/rookery-im/rookery/actors/internal/guard"
	"github.com/rookery-im/rookery/persistence/mailbox"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// checkedBytes bounds the rows that a Checker holds in memory.
const checkedBytes = 128 << 20

// Checker finds faulty actors in a stream of rows, without a store. Each actor loads, runs its due tick
// and takes its first parked step. It sees only its own rows, and its output is discarded.
type Checker struct {
	// TooLarge counts the actors that were not checked.
	TooLarge int

	ctx    actor.Context
	kinds  actor.Kinds
	found  func(Faulty)
	parked map[string]*storepb.Step

	current map[uint32]*arriving // by shard
	size    int                  // of all their rows
}

// arriving is an actor whose rows may not be complete yet.
type arriving struct {
	id       string
	rows     sortedRows
	size     int
	tooLarge bool
}

// NewChecker returns a Checker that calls found for each faulty actor.
func NewChecker(now time.Time, shardOf func(id string) uint32, found func(Faulty)) *Checker {
	return &Checker{ctx: contextAt(now), kinds: allKinds(shardOf), found: found, parked: map[string]*storepb.Step{}, current: map[uint32]*arriving{}}
}

// Row takes the next row. Shards may alternate, but the rows of each must be in order.
func (c *Checker) Row(key, value []byte) {
	space, id, kind, _, err := mailbox.Split(key)
	if err != nil {
		return // it belongs to no actor
	}
	if id == "" {
		if step := new(storepb.Step); kind == mailbox.Parked && step.UnmarshalVT(value) == nil && c.parked[step.GetTo()] == nil {
			c.parked[step.GetTo()] = step
		}
		return
	}

	a := c.current[space.Shard]
	if a == nil || a.id != id {
		c.finishActor(space.Shard)
		a = &arriving{id: id}
		c.current[space.Shard] = a
	}
	if c.size >= checkedBytes {
		c.size -= a.size
		*a = arriving{id: id, tooLarge: true}
	}
	if size := len(key) + len(value); !a.tooLarge {
		a.rows = append(a.rows, sortedRow{slices.Clone(key), slices.Clone(value)})
		a.size, c.size = a.size+size, c.size+size
	}
}

// Finish checks the last actor of each shard.
func (c *Checker) Finish() {
	for shard := range c.current {
		c.finishActor(shard)
	}
}

func (c *Checker) finishActor(shard uint32) {
	a := c.current[shard]
	if a == nil {
		return
	}
	delete(c.current, shard)
	c.size -= a.size
	if a.tooLarge {
		c.TooLarge++
		return
	}

	var call guard.Call
	rows := host.GuardedRows(a.rows, mailbox.Space{Shard: shard}, &call).Local(a.id)
	if err := call.Run(a.id, func() error { return c.check(a.id, rows) }); err != nil {
		c.found(Faulty{a.id, err.Error()})
	}
}

func (c *Checker) check(id string, rows actor.Rows) error {
	core, err := c.kinds.Of(id).Load(id, rows, nil)
	if err != nil {
		return err
	}
	if due := core.Deadline(); due != 0 && due <= c.ctx.Now {
		_, err = runStep(c.ctx, core, rows, actor.Tick{Expiry: c.ctx.Expiry})
	}
	if step := c.parked[id]; step != nil && err == nil {
		_, err = runStep(c.ctx, core, rows, actor.Relayed{Step: step})
	}
	return err
}

// sortedRows is a host.Reader.
type sortedRows []sortedRow

type sortedRow struct{ key, value []byte }

func (rows sortedRows) search(key []byte) (int, bool) {
	return slices.BinarySearchFunc(rows, key, func(r sortedRow, key []byte) int { return bytes.Compare(r.key, key) })
}

func (rows sortedRows) Get(key []byte) (value []byte, ok bool, err error) {
	if i, ok := rows.search(key); ok {
		return rows[i].value, true, nil
	}
	return nil, false, nil
}

func (rows sortedRows) Scan(prefix, from []byte, fn func(key, value []byte) bool) error {
	first, _ := rows.search(prefix)
	wanted, _ := rows.search(from)
	for _, r := range rows[max(first, wanted):] {
		if !bytes.HasPrefix(r.key, prefix) || !fn(r.key, r.value) {
			break
		}
	}
	return nil
}
