package era

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/rookery-im/rookery/actors/actor"
	"github.com/rookery-im/rookery/actors/host"
	"github.com/rookery-im/rookery/internal/domain/limits"
	"github.com/rookery-im/rookery/persistence/mailbox"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// stepQueue keeps steps in order. The steps are rows of the store, because a backup can have
// more parked steps than fit into memory. The queue is empty when Begin succeeds.
type stepQueue struct {
	store       host.Store
	first, next uint64
}

func queueKey(number uint64) []byte {
	return mailbox.Space{Shard: 1}.Key("", mailbox.Undelivered, mailbox.U64(number)...)
}

func (q *stepQueue) empty() bool { return q.first == q.next }

func (q *stepQueue) push(steps ...*storepb.Step) error {
	for _, step := range steps {
		value, err := step.MarshalVTStrict()
		if err != nil {
			return err
		}
		q.store.PutNew(queueKey(q.next), value)
		q.next++
	}
	return nil
}

// pop removes the oldest step. The queue must not be empty.
func (q *stepQueue) pop() (*storepb.Step, error) {
	key, step := queueKey(q.first), &storepb.Step{}
	value, _, err := q.store.Get(key)
	if err = cmp.Or(err, step.UnmarshalVT(value)); err != nil {
		return nil, fmt.Errorf("read a step that waits for delivery: %w", err)
	}
	q.store.Delete(key)
	q.first++
	return step, nil
}

// eachStep visits the steps in a shard's own rows of one kind. It reads a page at a time, so visit may change the store.
func (c *converter) eachStep(n uint32, kind mailbox.Kind, visit func(suffix []byte, step *storepb.Step) error) error {
	for from := []byte(nil); ; {
		page, err := c.readPage(n, kind, from)
		if err != nil || len(page) == 0 {
			return err
		}
		for _, row := range page {
			step := &storepb.Step{}
			if err := step.UnmarshalVT(row.Value); err != nil {
				return fmt.Errorf("damaged: the step %x: %w", row.Suffix, err)
			}
			if err := cmp.Or(visit(row.Suffix, step), c.Yield()); err != nil {
				return err
			}
		}
		from = append(page[len(page)-1].Suffix, 0)
	}
}

func (c *converter) readPage(n uint32, kind mailbox.Kind, from []byte) (page []actor.Row, err error) {
	size := 0
	err = c.shards[n].Scan(byte(kind), nil, from, func(suffix, value []byte) error {
		page = append(page, actor.Row{Suffix: slices.Clone(suffix), Value: slices.Clone(value)})
		if size += len(value); len(page) == limits.ParkedPage || size >= limits.PageBytes {
			return actor.SkipRest
		}
		return nil
	})
	return page, err
}
