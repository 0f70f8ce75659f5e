package dedup

import (
	"cmp"
	"slices"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/rookery-im/rookery/actors/actor"
	"github.com/rookery-im/rookery/internal/domain/limits"
	"github.com/rookery-im/rookery/persistence/mailbox"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

const periodMillis = uint64(limits.RewritePeriod / time.Millisecond)

// Rewrites stores what the before-send hook made of an actor's accepted sends, so that a duplicate
// gets the same answer. The actor stores the periods in a row that it always reads, and so pays
// nothing without a hook. The fields here only cover the store's lag.
type Rewrites struct {
	unsettled []rewrite
	deleted   []byte // Expire has deleted the keys before this one
}

type rewrite struct {
	key   []byte
	value *storepb.Rewrite // nil if it is deleted
	batch uint64           // it is in this batch or an earlier one; 0 until a later step tells
}

// rewriteKey begins with the period, so that rows expire in order. It ends with the result's place
// in the window, which bounds a device's rows.
func (d *Device) rewriteKey(m *nodepb.Send) (key []byte, period uint32) {
	r, place := d.find([16]byte(m.GetId()))
	period = uint32(r.Time >> 16 / periodMillis)
	return d.key(period, m, place), period
}

// Write is what an actor must store: a row of the kind mailbox.Rewrite, and its periods. Either may be nil.
type Write struct {
	Key     []byte
	Row     *storepb.Rewrite
	Periods *storepb.RewritePeriods
}

// Keep follows Device.Accept for a rewritten send.
func (r *Rewrites) Keep(ctx *actor.Context, p *storepb.RewritePeriods, d *Device, m *nodepb.Send) Write {
	key, period := d.rewriteKey(m)
	row := &storepb.Rewrite{Sealed: m.GetRewrite().GetSealed(), Subject: m.GetId(), Deletions: p.GetDeletions()}
	if Edits(m) {
		row.Subject = m.GetReplyTo()
	}
	return r.put(ctx, p, period, key, row)
}

func (r *Rewrites) put(ctx *actor.Context, p *storepb.RewritePeriods, period uint32, key []byte, row *storepb.Rewrite) Write {
	for i := range r.unsettled {
		r.unsettled[i].batch = cmp.Or(r.unsettled[i].batch, ctx.Joined)
	}
	r.unsettled = slices.DeleteFunc(r.unsettled, func(w rewrite) bool { return w.batch != 0 && w.batch <= ctx.Settled || slices.Equal(w.key, key) })
	r.unsettled = append(r.unsettled, rewrite{key: key, value: row})
	w, refusals := Write{Key: key, Row: row}, p.GetRefusals() || len(row.GetRefusals()) > 0
	switch {
	case p == nil:
		w.Periods = &storepb.RewritePeriods{First: period, Last: period, Refusals: refusals}
	case period < p.GetFirst() || period > p.GetLast() || refusals != p.GetRefusals():
		w.Periods = proto.CloneOf(p)
		w.Periods.First, w.Periods.Last, w.Periods.Refusals = min(period, p.GetFirst()), max(period, p.GetLast()), refusals
	}
	return w
}

// Find returns the rewrite of a duplicate, or nil. It may be that of an earlier send in the same
// place, which the gateway cannot decrypt.
func (r *Rewrites) Find(rows actor.Rows, d *Device, m *nodepb.Send) (*storepb.Rewrite, error) {
	key, _ := d.rewriteKey(m)
	row, err := r.get(rows, key)
	if row == nil {
		return nil, err
	}
	return &storepb.Rewrite{Sealed: row.GetSealed()}, err
}

func (r *Rewrites) get(rows actor.Rows, key []byte) (*storepb.Rewrite, error) {
	for _, w := range slices.Backward(r.unsettled) {
		if slices.Equal(w.key, key) {
			return w.value, nil
		}
	}
	value, ok, err := rows.Get(byte(mailbox.Rewrite), key)
	if !ok || err != nil {
		return nil, err
	}
	found := &storepb.Rewrite{}
	return found, found.UnmarshalVT(value)
}

// RewritesDue returns when Expire has rows to delete, in Unix milliseconds, or 0.
func RewritesDue(p *storepb.RewritePeriods) uint64 {
	if p == nil {
		return 0
	}
	return cmp.Or(p.GetDeletedAt(), uint64(p.GetFirst()+2)*periodMillis)
}

// Expire returns some keys to delete, and the periods that are then left.
func (r *Rewrites) Expire(rows actor.Rows, p *storepb.RewritePeriods) (keys [][]byte, left *storepb.RewritePeriods, err error) {
	if p.GetDeletedAt() != 0 {
		return r.sweep(rows, p)
	}
	err = rows.Scan(byte(mailbox.Rewrite), mailbox.U32(p.GetFirst()), r.deleted, func(key, _ []byte) error {
		if keys = append(keys, slices.Clone(key)); len(keys) == limits.RewritesPerTick {
			return actor.SkipRest
		}
		return nil
	})
	switch r.deleted = nil; {
	case len(keys) == limits.RewritesPerTick:
		r.deleted, left = slices.Concat(keys[len(keys)-1], []byte{0}), p
	case p.GetFirst() < p.GetLast():
		left = &storepb.RewritePeriods{First: p.GetFirst() + 1, Last: p.GetLast(), Refusals: p.GetRefusals(), Deletions: p.GetDeletions()}
	}
	return keys, left, err
}
