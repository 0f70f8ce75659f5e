package core

import (
	"cmp"

	"google.golang.org/protobuf/proto"

	"github.com/rookery-im/rookery/actors/actor"
	"github.com/rookery-im/rookery/internal/invariant"
	"github.com/rookery-im/rookery/persistence/mailbox"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// Output collects the result of one step.
type Output struct {
	ID  string // of the actor
	Ctx actor.Context
	actor.Output

	append actor.Spare[appendMutation]
	delete actor.Spare[deleteMutation]
}

// reusedLen is the longest list of effects or mutations whose memory the next step gets.
const reusedLen = 128

// Begin empties an Output that is in the step's actor.Scratch.
func (o *Output) Begin(id string, ctx actor.Context) {
	o.ID, o.Ctx = id, ctx
	o.Output = actor.Output{Mutations: emptied(o.Mutations), Effects: emptied(o.Effects)}
	o.append.Release()
	o.delete.Release()
}

func emptied[T any](list []T) []T {
	if len(list) > reusedLen {
		return nil
	}
	clear(list)
	return list[:0]
}

// Effect adds an effect.
func (o *Output) Effect(e actor.Effect) { o.Effects = append(o.Effects, e) }

// Mutate adds a mutation of the actor's own rows.
func (o *Output) Mutate(m *storepb.Mutation) {
	m.User = o.ID
	o.Mutations = append(o.Mutations, m)
}

// Put writes one row, or deletes it if value is nil.
func (o *Output) Put(kind mailbox.Kind, suffix string, value proto.Message) {
	m, err := mailbox.RowOf(o.ID, kind, []byte(suffix), value)
	invariant.Check(err == nil, "group: %v", err) // the API has checked that strings are UTF-8
	o.Mutate(m)
}

type appendMutation struct {
	mutation storepb.Mutation
	op       storepb.Mutation_Append
	append   storepb.Append
	counters storepb.MailboxRow
}

// AppendEntry writes the last entry of a log, and the log's counters.
func (o *Output) AppendEntry(e *storepb.Entry, lastTime uint64) {
	x := o.append.Take()
	x.mutation.Op, x.op.Append = &x.op, &x.append
	x.append.Entry, x.append.Mailbox = e, &x.counters
	x.counters.LastSeq, x.counters.LastTime = e.GetSeq(), lastTime
	o.Mutate(&x.mutation)
}

type deleteMutation struct {
	mutation storepb.Mutation
	op       storepb.Mutation_Progress
	progress storepb.Progress
	orders   [4]uint64
}

// DeleteEntries deletes entries of a log, and writes its head.
func (o *Output) DeleteEntries(orders []uint64, head uint64) {
	x := o.delete.Take()
	x.mutation.Op, x.op.Progress = &x.op, &x.progress
	x.progress.Head, x.progress.Deleted = head, append(x.orders[:0], orders...)
	o.Mutate(&x.mutation)
}

// Fail makes the step fail with err, unless that is nil or the step has failed already.
func (o *Output) Fail(err error) { o.Err = cmp.Or(o.Err, err) }
