package control

import (
	"fmt"
	"slices"

	"google.golang.org/protobuf/proto"

	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// Apply writes the rows of a committed batch. A batch that was built in another term
// than its entry's may rest on state that was never committed, so every replica
// ignores it.
func (c *Control) Apply(index, term uint64, data []byte) error {
	batch := &storepb.Batch{}
	if err := proto.Unmarshal(data, batch); err != nil {
		return fmt.Errorf("control: batch: %w", err)
	}
	if batch.GetTerm() != term {
		c.config.Logger.Warn("meta group batch ignored: it was built in another term", "index", index, "batchTerm", batch.GetTerm(), "term", term)
		return nil
	}
	seen := false
	for _, m := range batch.GetMutations() {
		row := m.GetRow()
		if m.GetUser() != "" || len(row.GetKey()) == 0 {
			return fmt.Errorf("control: mutation is not a meta group row: %T", m.GetOp())
		}
		key := append(slices.Clone(c.prefix), row.GetKey()...)
		if row.Value == nil {
			c.config.Store.Delete(key)
		} else {
			c.config.Store.Put(key, row.GetValue())
		}
		if kind := row.GetKey()[0]; kind == kindInvite || kind == kindRecord {
			continue // these are not part of the view
		}
		report := c.watchMember(row.GetKey())
		if err := c.applied.take(row.GetKey(), row.GetValue()); err != nil {
			return fmt.Errorf("control: row of a batch: %w", err)
		}
		report()
		seen = true
	}
	if !seen {
		return nil
	}
	return c.publish()
}

// Lead loads the state, and creates the cluster if it does not exist.
func (c *Control) Lead(term uint64) {
	c.publishWithheld()
	c.term = term
	c.reload()
	if c.state == nil {
		return
	}
	c.enter()
}

// open sets Ready once the term's first operation has succeeded.
func (c *Control) open(err error) {
	if err != nil {
		// Tick tries again, unless leadership is lost.
		c.config.Logger.Warn("meta group leader could not start its term; retrying", "error", err)
		return
	}
	if k := c.View(); k.Shards != c.config.Shards {
		c.fail(fmt.Errorf("control: the cluster has %d shards, and this node runs %d", k.Shards, c.config.Shards))
		return
	}
	c.entered = true
	c.ready.Store(true)
}

// Follow fails every operation in flight with ErrUnknown.
func (c *Control) Follow() {
	c.term, c.state, c.entered = 0, nil, false
	c.ready.Store(false)
	c.abandon(ErrUnknown)
}

// Committed completes the operations of a batch.
func (c *Control) Committed(token uint64) { c.finish(token) }

// Confirmed completes the operations that wrote no rows.
func (c *Control) Confirmed(token uint64) { c.finish(token) }

// Dropped fails the operations of a batch that never reached the log.
func (c *Control) Dropped(token uint64) {
	if token == c.token && len(c.inFlight) > 0 {
		c.abandon(ErrUnavailable)
	}
}

func (c *Control) finish(token uint64) {
	if token != c.token || len(c.inFlight) == 0 {
		return
	}
	flying := c.inFlight
	c.inFlight = nil
	for _, op := range flying {
		op.done(op.err)
	}
	c.flush()
}
