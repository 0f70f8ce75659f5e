package history

import (
	"fmt"

	"github.com/rookery-im/rookery/actors/actor"
	"github.com/rookery-im/rookery/internal/invariant"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// Log is what an actor keeps in memory of its history. The zero value is an empty history.
type Log struct {
	head    *storepb.HistoryHead
	written unsettled
}

// Load reads one row.
func (l *Log) Load(rows actor.Rows) error {
	value, ok, err := rows.Get(HeadRow, nil)
	if ok {
		l.head = &storepb.HistoryHead{}
		err = l.head.UnmarshalVT(value)
	}
	if err != nil {
		return fmt.Errorf("history: load: %w", err)
	}
	return nil
}

// Used reports whether the actor has ever kept a message.
func (l *Log) Used() bool { return l.head != nil }

// Deadline is when Writer.Expire has work whatever the retention, in Unix milliseconds, or 0.
func (l *Log) Deadline() uint64 {
	if l.head.GetPurging() {
		return 1
	}
	return l.head.GetDue()
}

// Oldest is the time of the oldest record in Unix milliseconds, or 0. It may be too early.
func (l *Log) Oldest() uint64 { return l.head.GetOldest() }

// Settle frees the writes that the store has by now. Change does that too.
func (l *Log) Settle(ctx *actor.Context) { l.written.settle(ctx) }

// Writer changes a history during one step. It sees its own writes, and those of earlier steps.
type Writer struct {
	reader
	log         *Log
	expiry      uint64
	headChanged bool
	quota       uint64
	out         actor.Output
}

// Change runs apply, and adds its mutations and effects to out. From quota bytes on, unless that is 0,
// a new message displaces old ones. A step may make several changes, one after the other, and must
// give each the same context. An error means a damaged store.
func (l *Log) Change(owner string, ctx *actor.Context, quota uint64, out *actor.Output, apply func(*Writer)) error {
	l.Settle(ctx)
	w := &Writer{reader: reader{view: l.View(owner, ctx), rows: ctx.Rows, written: l.written}, log: l, expiry: ctx.Tick().Clock(), quota: quota}
	apply(w)
	if w.headChanged {
		w.write(HeadRow, nil, encode(l.head))
	}
	l.written = w.written
	out.Mutations, out.Effects = append(out.Mutations, w.out.Mutations...), append(out.Effects, w.out.Effects...)
	out.Displaced += w.out.Displaced
	return w.err
}

// Find is View.Find within a step.
func (w *Writer) Find(conversation string, id []byte) []*Record {
	return w.find(w.thread(conversation), id)
}

// changeHead returns the head, which Change will write.
func (w *Writer) changeHead() *storepb.HistoryHead {
	if w.headChanged = true; w.log.head == nil {
		w.log.head = &storepb.HistoryHead{}
	}
	return w.log.head
}

// write puts a row, or deletes it if value is nil.
func (w *Writer) write(kind byte, suffix, value []byte) {
	x := &struct { // one allocation
		mutation storepb.Mutation
		op       storepb.Mutation_Row
		row      storepb.Row
		key      [32]byte
	}{}
	x.row.Key, x.row.Value = append(append(x.key[:0], kind), suffix...), value
	x.mutation.User, x.mutation.Op, x.op.Row = w.view.owner, &x.op, &x.row
	w.out.Mutations = append(w.out.Mutations, &x.mutation)
	if w.written.newer == nil {
		w.written.newer = map[string][]byte{}
	}
	w.written.newer[string(x.row.GetKey())] = value
}

func encode(m interface{ MarshalVTStrict() ([]byte, error) }) []byte {
	value, err := m.MarshalVTStrict()
	invariant.Check(err == nil, "history: encode a row: %v", err)
	return value
}
