package host

import (
	"encoding/binary"
	"fmt"
	"slices"

	"google.golang.org/protobuf/encoding/protowire"

	"github.com/rookery-im/rookery/actors/actor"
	"github.com/rookery-im/rookery/actors/host/internal/buffers"
	"github.com/rookery-im/rookery/actors/host/internal/notices"
	"github.com/rookery-im/rookery/actors/host/internal/patience"
	"github.com/rookery-im/rookery/internal/domain/job"
	"github.com/rookery-im/rookery/internal/domain/limits"
	"github.com/rookery-im/rookery/internal/domain/observe"
	"github.com/rookery-im/rookery/internal/invariant"
	"github.com/rookery-im/rookery/persistence/mailbox"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// batch is a log entry under construction, with the effects that wait for it.
// Mutations are encoded as they are added, so they may share memory with a core.
type batch struct {
	token    uint64
	buffers  *buffers.Pool
	data     []byte // an encoded storepb.Batch; finish appends term and now
	count    int    // the number of mutations in data
	last     span   // the last accepted send in data
	effects  []pending
	requests []notices.Request
	events   []observe.Event       // for traces
	marks    []mark                // how far this batch takes the steps of other shards
	trims    []*storepb.OutboxTrim // the deletions of confirmed steps that data holds
	early    []earlyReceipt        // to be confirmed once the batch is durable
	jobs     [job.Queues]bool      // the queues that it changes
	resumes  []listChange          // the changes of the resume list that data holds
	owed     []owedChange          // the changes of quarantined actors' work that data holds
	deadline patience.Deadline
}

// span is the part of a batch's data that one step wrote.
type span struct {
	actor    *author
	from, to int
}

// earlyReceipt is a receipt that shard src sent outside its outbox.
type earlyReceipt struct {
	src  uint32
	step *storepb.Step
}

// Fields of storepb.Batch.
const (
	batchTerm      = 1
	batchNow       = 2
	batchMutations = 3
)

// pending is an effect that waits for its batch.
type pending struct {
	actor  string
	effect actor.Effect
	to     uint32 // the shard to which a Relay goes
	number uint64 // the number of a Relay or an Enqueue, or the REST request of a ReadRows
	wrote  bool   // the step of a ReadRows has mutations
}

// mark says that the steps of shard src up to number are taken.
type mark struct {
	src    uint32
	number uint64
}

func (b *batch) empty() bool {
	hasOutput := len(b.effects) > 0 || len(b.marks) > 0 || len(b.early) > 0
	return b.count == 0 && !hasOutput && !b.deadline.Awaited()
}

func (b *batch) full() bool {
	return b.count >= limits.BatchMutations || len(b.data) >= limits.BatchBytes || len(b.effects)+len(b.early) >= limits.BatchMutations
}

// halfFull reports whether background work must leave the rest of the batch to clients.
func (b *batch) halfFull() bool {
	return 2*max(b.count, len(b.effects)) >= limits.BatchMutations || 2*len(b.data) >= limits.BatchBytes
}

func (b *batch) add(m *storepb.Mutation) error {
	before, size := len(b.data), m.SizeVT()
	if size > limits.RowBytes && !hasOnlySmallRows(m.GetProgress()) {
		return fmt.Errorf("a mutation has %d bytes, which the store cannot hold", size)
	}
	b.data = b.buffers.Grow(b.data, 1+binary.MaxVarintLen64+size)
	b.data = append(b.data, batchMutations<<3|byte(protowire.BytesType))
	b.data = protowire.AppendVarint(b.data, uint64(size))
	at := len(b.data)
	b.data = b.data[:at+size]
	_, err := m.MarshalToSizedBufferVTStrict(b.data[at:])
	if err == nil {
		// A mutation that Apply would refuse must never reach the log.
		_, err = mailbox.ReadMutation(b.data[at:])
	}
	if err != nil {
		b.data = b.data[:before]
		return err
	}
	b.count++
	return nil
}

// addOwn adds a mutation of the shard's own rows, which can always be encoded.
func (b *batch) addOwn(m *storepb.Mutation) {
	err := b.add(m)
	invariant.Check(err == nil, "host: encode %T: %v", m.GetOp(), err)
}

// hasOnlySmallRows reports whether a mutation is large only because it changes many rows. p may be nil.
func hasOnlySmallRows(p *storepb.Progress) bool {
	tooLarge := func(w *storepb.Watermark) bool { return w.SizeVT() > limits.RowBytes }
	return p != nil && p.GetMailbox().SizeVT() <= limits.RowBytes && !slices.ContainsFunc(p.GetWatermarks(), tooLarge)
}

// coalesce shortens the previous mutation if the accepted send at offset from writes the
// same rows again. After that the step cannot be taken back.
func (b *batch) coalesce(a *author, from int) {
	if b.last.actor == a && b.last.to == from {
		saved := mailbox.Coalesce(b.data[b.last.from:])
		b.data, from = b.data[:len(b.data)-saved], from-saved
	}
	b.last = span{a, from, len(b.data)}
}

// finish completes the log entry. Its memory stays unchanged until the batch is settled.
func (b *batch) finish(term, now uint64) []byte {
	b.data = b.buffers.Grow(b.data, 2*(1+binary.MaxVarintLen64))
	b.data = protowire.AppendTag(b.data, batchTerm, protowire.VarintType)
	b.data = protowire.AppendVarint(b.data, term)
	b.data = protowire.AppendTag(b.data, batchNow, protowire.VarintType)
	b.data = protowire.AppendVarint(b.data, now)
	return b.data
}

// reset empties the batch for reuse.
func (b *batch) reset(token uint64) *batch {
	clear(b.effects)
	clear(b.requests)
	clear(b.trims)
	clear(b.early)
	clear(b.resumes)
	*b = batch{
		token: token, buffers: b.buffers, data: b.buffers.Release(b.data), effects: b.effects[:0], requests: b.requests[:0], marks: b.marks[:0], trims: b.trims[:0], early: b.early[:0],
		resumes: b.resumes[:0],
	}
	return b
}

// mark records that this batch takes a step of shard src.
func (b *batch) mark(src uint32, number uint64) {
	for i := range b.marks {
		if b.marks[i].src == src {
			b.marks[i].number = number
			return
		}
	}
	b.marks = append(b.marks, mark{src, number})
}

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
