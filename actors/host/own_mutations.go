package host

import (
	"github.com/rookery-im/rookery/persistence/mailbox"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// ownMutations makes the frequent mutations of a shard's own rows. Each is valid until the next, which
// is long enough for batch.add.
type ownMutations struct {
	row mailbox.RowMutation

	mutation storepb.Mutation
	putOp    storepb.Mutation_OutboxPut
	trimOp   storepb.Mutation_OutboxTrim
	markOp   storepb.Mutation_InboxMark
	put      storepb.OutboxPut
	mark     storepb.InboxMark
}

func (o *ownMutations) outboxPut(to uint32, number uint64, step *storepb.Step) *storepb.Mutation {
	o.put.Shard, o.put.Number, o.put.Step = to, number, step
	o.mutation.Op, o.putOp.OutboxPut = &o.putOp, &o.put
	return &o.mutation
}

func (o *ownMutations) outboxTrim(trim *storepb.OutboxTrim) *storepb.Mutation {
	o.mutation.Op, o.trimOp.OutboxTrim = &o.trimOp, trim
	return &o.mutation
}

func (o *ownMutations) inboxMark(m mark) *storepb.Mutation {
	o.mark.Shard, o.mark.Number = m.src, m.number
	o.mutation.Op, o.markOp.InboxMark = &o.markOp, &o.mark
	return &o.mutation
}
