package shard

import (
	"testing"
	"time"
)

// Flush gets a checkpoint that is not due, at the usual pace, and leaves an idle node idle.
func TestFlush(t *testing.T) {
	n := newSolo(t, nil)
	n.lead()
	changes := n.set.Changes()
	n.propose(1, "a=1")
	n.round()
	if n.set.Changes() == changes {
		t.Error("an entry does not count as a change")
	}
	changes = n.set.Changes()
	n.clock.advance(10 * time.Second)
	flushed := make(chan error)
	go func() { flushed <- n.set.Flush(t.Context(), time.Hour) }()
	for waiting := true; waiting; {
		select {
		case f := <-n.posted:
			f()
			n.round()
		case err := <-flushed:
			must(err)
			waiting = false
		}
	}
	if cp, _ := n.log.Checkpoint(1); cp.Index != n.g.Applied() || n.store.spread == 0 {
		t.Errorf("checkpoint at %d over %v, applied %d", cp.Index, n.store.spread, n.g.Applied())
	}
	n.round()
	if n.set.Checkpointing() || n.set.Changes() != changes {
		t.Error("the node is not idle after Flush")
	}
}
