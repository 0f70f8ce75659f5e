// Package actorrows shows an actor its own rows of a shard's store.
package actorrows

import (
	"cmp"
	"errors"
	"slices"

	"github.com/rookery-im/rookery/actors/actor"
	"github.com/rookery-im/rookery/actors/internal/guard"
	"github.com/rookery-im/rookery/internal/domain/limits"
	"github.com/rookery-im/rookery/persistence/mailbox"
)

// Reader reads rows. Keys and values are valid during the call, or until the next one.
type Reader = interface {
	Get(key []byte) (value []byte, ok bool, err error)
	Scan(prefix, from []byte, fn func(key, value []byte) bool) error
}

// Rows implements actor.Rows for one actor. The rows of the empty id are
// the shard's own.
type Rows struct {
	Reader Reader
	Call   *guard.Call    // nil if no actor's code reads them
	Space  *mailbox.Space // nil if the rows of other actors may not be read
	Base   []byte         // the prefix of its rows
	last   []byte         // the key of the last Get, for reuse
}

// New returns an actor's rows, with the space for their keys in the same allocation.
func New(r Reader, call *guard.Call, space *mailbox.Space, id string) *Rows {
	var x struct {
		rows Rows
		key  [64]byte
	}
	key := space.AppendUser(x.key[:0], id) // every key begins with Base, so the two can overlap
	x.rows = Rows{Reader: r, Call: call, Space: space, Base: slices.Clip(key), last: key}
	return &x.rows
}

func (r *Rows) key(kind byte, suffix []byte) []byte {
	return slices.Concat(r.Base, []byte{kind}, suffix)
}

func (r *Rows) Local(id string) actor.Rows {
	if r.Space == nil {
		return nil
	}
	return New(r.Reader, r.Call, r.Space, id)
}

func (r *Rows) Get(kind byte, suffix []byte) (value []byte, ok bool, err error) {
	if r.last == nil {
		r.last = make([]byte, 0, len(r.Base)+48)
	}
	r.last = append(append(append(r.last[:0], r.Base...), kind), suffix...)
	r.Call.EnterStore()
	value, ok, err = r.Reader.Get(r.last)
	r.Call.LeaveStore(err)
	return value, ok, err
}

// scan is Reader.Scan as part of the call.
func (r *Rows) scan(prefix, from []byte, fn func(key, value []byte) bool) error {
	r.Call.EnterStore()
	err := r.Reader.Scan(prefix, from, fn)
	r.Call.LeaveStore(err)
	return err
}

// Blame serves actor.Blame.
func (r *Rows) Blame(err error) bool {
	if r.Call != nil {
		_, id, _, _, _ := mailbox.Split(r.key(0, nil)) // the key is well-formed
		r.Call.Blamed = guard.Blame{Actor: id, Fault: guard.Damage(err)}
	}
	return r.Call != nil
}

func (r *Rows) Any() (found bool, err error) {
	err = r.scan(r.Base, r.Base, func(_, _ []byte) bool { found = true; return false })
	return found, err
}

func (r *Rows) Scan(kind byte, prefix, from []byte, fn func(suffix, value []byte) error) error {
	if from != nil {
		from = r.key(kind, from)
	}
	var x struct { // one allocation
		failed error
		key    [48]byte
	}
	prefix = append(append(append(x.key[:0], r.Base...), kind), prefix...)
	err := r.scan(prefix, from, func(k, v []byte) bool {
		r.Call.LeaveStore(nil)
		x.failed = fn(k[len(r.Base)+1:], v)
		r.Call.EnterStore()
		return x.failed == nil
	})
	if x.failed != nil && !errors.Is(x.failed, actor.SkipRest) {
		return x.failed
	}
	return err
}

// NextActor implements actor.ShardRows.
func (r *Rows) NextActor(after string) (id string, err error) {
	space := r.Space
	var malformed error
	err = r.scan(space.Prefix(), append(space.User(after), 0xff), func(key, _ []byte) bool {
		_, id, _, _, malformed = mailbox.Split(key)
		return false
	})
	return id, cmp.Or(err, malformed)
}

// Page copies some of the actor's rows of all kinds, from a kind and suffix on.
func (r *Rows) Page(from []byte) (rows []actor.Row, err error) {
	size := 0
	err = r.scan(r.Base, slices.Concat(r.Base, from), func(key, value []byte) bool {
		key = key[len(r.Base):]
		rows = append(rows, actor.Row{Kind: key[0], Suffix: slices.Clone(key[1:]), Value: slices.Clone(value)})
		size += len(value)
		return len(rows) < limits.DeletedPage && size < limits.BatchBytes
	})
	return rows, err
}
