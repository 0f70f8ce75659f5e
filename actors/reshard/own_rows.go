package reshard

import (
	"encoding/binary"
	"fmt"
	"strings"

	"github.com/rookery-im/rookery/actors/group/branch"
	"github.com/rookery-im/rookery/internal/domain/job"
	"github.com/rookery-im/rookery/internal/domain/limits"
	"github.com/rookery-im/rookery/persistence/mailbox"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// copyOwnRow copies a row that belongs to a shard and not to an actor.
func (c *copier) copyOwnRow(r row) error {
	switch r.kind {
	case mailbox.Outbox:
		return c.copyStep(r)
	case mailbox.Job:
		return c.copyJob(r)
	case mailbox.OutboxNumber, mailbox.JobQueue: // counted again
	case mailbox.JobIndex: // not copied: the copied jobs get new numbers, and are treated as having no index row
	case mailbox.Resume:
		if _, isBranch := branch.GroupOf(string(r.suffix)); !isBranch {
			c.put(c.ShardOf(string(r.suffix)), r)
		}
	case mailbox.Quarantine, mailbox.Reprieve:
		c.put(c.ShardOf(string(r.suffix)), r)
	case mailbox.Parked:
		id, _, err := mailbox.SplitPeer(r.suffix)
		if err != nil {
			return err
		}
		c.put(c.ShardOf(id), r)
	case mailbox.Era:
		for n := uint32(1); r.shard == 1 && n <= c.ToShards; n++ { // all shards have the same
			c.put(n, r)
		}
	default:
		return fmt.Errorf("it has a row of the unknown kind %q", rune(r.kind))
	}
	return nil
}

// copyStep keeps the order of each recipient's steps, because they are all in one outbox.
func (c *copier) copyStep(r row) error {
	var step storepb.Step
	if err := step.UnmarshalVT(r.value); err != nil {
		return fmt.Errorf("an outbox row: %w", err)
	}
	n := c.ShardOf(step.GetTo())
	c.steps[n]++
	c.To.Put(mailbox.OutboxKey(space(n), n, c.steps[n]), r.value)
	given, err := (&storepb.InboxMark{Shard: n, Number: c.steps[n]}).MarshalVTStrict()
	c.put(n, row{kind: mailbox.OutboxNumber, suffix: mailbox.U32(n), value: given})
	return err
}

// copyJob puts a job into the queue that will get the later jobs of its key, to keep their order.
func (c *copier) copyJob(r row) error {
	j := &storepb.Job{}
	if err := j.UnmarshalVT(r.value); err != nil || len(r.suffix) != 9 {
		return fmt.Errorf("the job %x is damaged", r.suffix)
	}
	queue := job.Queue(r.suffix[0])
	j.Id = job.Job{Ref: job.Ref{Shard: r.shard, Queue: queue, Number: binary.BigEndian.Uint64(r.suffix[1:])}, Job: j}.ID()
	owner := j.GetKey()[strings.LastIndexByte(j.GetKey(), ' ')+1:] // a key ends with its actor's id
	if push := new(storepb.PushJob); queue == job.Push && push.UnmarshalVT(j.GetBody()) == nil {
		owner = push.GetUser()
	}
	to := job.Ref{Shard: c.ShardOf(owner), Queue: queue}
	if c.queues[to] == nil {
		c.queues[to] = &storepb.JobQueueRow{}
	}
	q := c.queues[to]
	q.Last, q.Jobs, q.Size = q.GetLast()+1, q.GetJobs()+1, q.GetSize()+uint64(j.SizeVT())+limits.JobOverhead
	value, err := j.MarshalVTStrict()
	if err != nil {
		return err
	}
	c.put(to.Shard, row{kind: mailbox.Job, suffix: binary.BigEndian.AppendUint64([]byte{byte(queue)}, q.GetLast()), value: value})
	value, err = q.MarshalVTStrict()
	c.put(to.Shard, row{kind: mailbox.JobQueue, suffix: []byte{byte(queue)}, value: value})
	return err
}
