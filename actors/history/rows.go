package history

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/rookery-im/rookery/actors/actor"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// unsettled holds the writes that the store may still lack, by kind and suffix. A nil value is a
// deletion. It never has more than the writes of a few batches.
type unsettled struct {
	newer, older map[string][]byte
	batch        uint64    // the last that has a write of older
	seen         [2]uint64 // Joined and Settled of the last context
}

// settle drops the writes that the store has.
func (u *unsettled) settle(ctx *actor.Context) {
	switch seen := [2]uint64{ctx.Joined, ctx.Settled}; {
	case seen == u.seen: // it may be the same step, whose writes have no batch yet
	case ctx.Settled >= ctx.Joined:
		*u = unsettled{seen: seen}
	case ctx.Settled >= u.batch:
		*u = unsettled{older: u.newer, batch: ctx.Joined, seen: seen}
	}
}

func (u *unsettled) get(key string) (value []byte, ok bool) {
	if value, ok = u.newer[key]; !ok {
		value, ok = u.older[key]
	}
	return value, ok
}

// suffixes lists the written rows of a scan, in order.
func (u *unsettled) suffixes(kind byte, prefix, from string) (list []string) {
	for _, writes := range [...]map[string][]byte{u.older, u.newer} {
		for key := range writes {
			if key[0] == kind && strings.HasPrefix(key[1:], prefix) && key[1:] >= from {
				list = append(list, key[1:])
			}
		}
	}
	slices.Sort(list)
	return slices.Compact(list)
}

// reader reads rows until the first error, which it keeps. After that no row exists.
type reader struct {
	view    View
	rows    actor.Rows
	written unsettled
	err     error
}

func (r *reader) ok(err error) bool {
	if err != nil && r.err == nil {
		r.err = fmt.Errorf("history: read a row: %w", err)
	}
	return r.err == nil
}

// get returns a row of the kind dataRow, which is valid until the next read.
func (r *reader) get(suffix []byte) []byte {
	if value, ok := r.written.get(string(dataRow) + string(suffix)); ok || r.err != nil {
		return value
	}
	value, ok, err := r.rows.Get(dataRow, suffix)
	if !r.ok(err) || !ok {
		return nil
	}
	return value
}

// scan calls fn for the rows under a prefix, from the key prefix+from on. rest is a key without the prefix.
// fn must not read or write.
func (r *reader) scan(kind byte, prefix, from []byte, fn func(rest, value []byte) (more bool)) {
	if r.err != nil {
		return
	}
	from = slices.Concat(prefix, from)
	written, more := r.written.suffixes(kind, string(prefix), string(from)), true
	takeWritten := func() {
		if value, _ := r.written.get(string(rune(kind)) + written[0]); value != nil {
			more = fn([]byte(written[0][len(prefix):]), value)
		}
		written = written[1:]
	}
	err := r.rows.Scan(kind, prefix, from, func(suffix, value []byte) error {
		replaced := false
		for more && len(written) > 0 && written[0] <= string(suffix) {
			replaced = written[0] == string(suffix)
			takeWritten()
		}
		if more = more && (replaced || fn(suffix[len(prefix):], value)); !more {
			return actor.SkipRest
		}
		return nil
	})
	for r.ok(err) && more && len(written) > 0 {
		takeWritten()
	}
}

// first returns a copy of the first row of a scan. rest is nil if there is none.
func (r *reader) first(kind byte, prefix, from []byte) (rest, value []byte) {
	r.scan(kind, prefix, from, func(k, v []byte) bool {
		rest, value = bytes.Clone(k), bytes.Clone(v)
		return false
	})
	return rest, value
}

// thread is a conversation's row. Its number is 0 if there is none.
type thread struct {
	storepb.HistoryThread
	name  string
	sides [2]storepb.HistorySide
	// stored is what the head and the row of its age say of it.
	stored struct {
		oldest, blocks uint64
		answered       bool
	}
}

func (r *reader) thread(name string) *thread {
	t := &thread{name: name}
	t.Accepted, t.Copied = &t.sides[0], &t.sides[1]
	if r.view.used {
		r.ok(t.UnmarshalVT(r.get(r.view.keys.conversation(name))))
	}
	t.stored.oldest, t.stored.blocks, t.stored.answered = t.GetOldest(), t.GetBytes()/blockBytes, t.GetAnswered()
	return t
}

func (t *thread) side(copied bool) *storepb.HistorySide {
	if copied {
		return t.GetCopied()
	}
	return t.GetAccepted()
}

func (t *thread) newest() uint64 { return max(t.GetAccepted().GetLast(), t.GetCopied().GetLast()) }

// impliedSender is the sender that a stored record leaves out.
func (r *reader) impliedSender(t *thread, copied bool) string {
	if copied {
		return r.view.owner
	}
	return t.name
}

// decode returns nil for a missing row.
func (r *reader) decode(t *thread, position uint64, value []byte) *Record {
	rec := &Record{Position: position, size: len(value) + recordOverhead}
	if len(value) == 0 || !r.ok(rec.UnmarshalVT(value)) {
		return nil
	}
	if m := rec.Message(); m != nil {
		m.Peer, m.From = t.name, cmp.Or(m.GetFrom(), r.impliedSender(t, rec.GetCopy()))
	}
	rec.due = rec.firstExpiry()
	return rec
}

func (r *reader) record(t *thread, position uint64) *Record {
	return r.decode(t, position, r.get(with(r.view.keys.records(t.GetNumber()), position)))
}

// withID returns the records of one side that have an id, hidden ones too. Rising ids need no read.
func (r *reader) withID(t *thread, copied bool, id []byte) (list []*Record) {
	if t.GetNumber() == 0 || number(id, 0) > t.side(copied).GetHighestId() {
		return nil
	}
	positions := bytes.Clone(r.get(r.view.keys.id(t.GetNumber(), copied, id)))
	for i := range len(positions) / 8 {
		if rec := r.record(t, number(positions, i)); rec != nil {
			list = append(list, rec)
		}
	}
	return list
}

// allWithID is withID for both sides, oldest first.
func (r *reader) allWithID(t *thread, id []byte) []*Record {
	list := append(r.withID(t, false, id), r.withID(t, true, id)...)
	slices.SortFunc(list, func(a, b *Record) int { return cmp.Compare(a.Position, b.Position) })
	return list
}
