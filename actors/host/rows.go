package host

import (
	"errors"
	"slices"

	"github.com/rookery-im/rookery/actors/actor"
	"github.com/rookery-im/rookery/actors/internal/guard"
	"github.com/rookery-im/rookery/persistence/mailbox"
)

// Reader reads rows. Keys and values are valid during the call, or until the next one.
type Reader = interface {
	Get(key []byte) (value []byte, ok bool, err error)
	Scan(prefix, from []byte, fn func(key, value []byte) bool) error
}

// actorRows implements actor.Rows for one actor. The rows of the empty id are
// the shard's own.
type actorRows struct {
	reader Reader
	call   *guard.Call    // nil if no actor's code reads them
	space  *mailbox.Space // nil if the rows of other actors may not be read
	base   []byte
	last   []byte // the key of the last Get, for reuse
}

func (s *Shard) rowsIn(r Reader, id string) *actorRows {
	return newRows(r, nil, &s.cfg.Space, id)
}

// newRows returns an actor's rows, with the space for their keys in the same allocation.
func newRows(r Reader, call *guard.Call, space *mailbox.Space, id string) *actorRows {
	var x struct {
		rows actorRows
		key  [64]byte
	}
	key := space.AppendUser(x.key[:0], id) // every key begins with base, so the two can overlap
	x.rows = actorRows{reader: r, call: call, space: space, base: slices.Clip(key), last: key}
	return &x.rows
}

// memory returns the rows that the loop may read. Only the leader may use them.
func (s *Shard) memory() Reader {
	if s.cfg.Cache != nil {
		return s.cfg.Cache
	}
	return s.cfg.Store
}

// fetch runs read on the shard's own rows as they are now, and gives the result to then. That
// happens at once if the rows are in memory. Otherwise a worker runs read again, and then follows
// unless the term has ended. An error stops the shard.
func fetch[T any](s *Shard, read func(*actorRows) (T, error), then func(T)) {
	result, err := read(s.rowsIn(s.memory(), ""))
	epoch := s.epoch
	done := func() {
		switch {
		case s.epoch != epoch || s.failed != nil:
		case err != nil:
			s.fail(err)
		default:
			then(result)
		}
	}
	if err == nil || s.cfg.Cache == nil {
		done()
		return
	}
	s.cfg.Loader.Read(s.prefix, false, func(r Reader) { result, err = read(s.rowsIn(r, "")) }, done)
}

func (r *actorRows) key(kind byte, suffix []byte) []byte {
	return slices.Concat(r.base, []byte{kind}, suffix)
}

func (r *actorRows) Local(id string) actor.Rows {
	if r.space == nil {
		return nil
	}
	return newRows(r.reader, r.call, r.space, id)
}

func (r *actorRows) Get(kind byte, suffix []byte) (value []byte, ok bool, err error) {
	if r.last == nil {
		r.last = make([]byte, 0, len(r.base)+48)
	}
	r.last = append(append(append(r.last[:0], r.base...), kind), suffix...)
	r.call.EnterStore()
	value, ok, err = r.reader.Get(r.last)
	r.call.LeaveStore(err)
	return value, ok, err
}

// scan is Reader.Scan as part of the call.
func (r *actorRows) scan(prefix, from []byte, fn func(key, value []byte) bool) error {
	r.call.EnterStore()
	err := r.reader.Scan(prefix, from, fn)
	r.call.LeaveStore(err)
	return err
}

// Blame serves actor.Blame.
func (r *actorRows) Blame(err error) bool {
	if r.call != nil {
		_, id, _, _, _ := mailbox.Split(r.key(0, nil)) // the key is well-formed
		r.call.Blamed = guard.Blame{Actor: id, Fault: guard.Damage(err)}
	}
	return r.call != nil
}

func (r *actorRows) Any() (found bool, err error) {
	err = r.scan(r.base, r.base, func(_, _ []byte) bool { found = true; return false })
	return found, err
}

func (r *actorRows) Scan(kind byte, prefix, from []byte, fn func(suffix, value []byte) error) error {
	if from != nil {
		from = r.key(kind, from)
	}
	var x struct { // one allocation
		failed error
		key    [48]byte
	}
	prefix = append(append(append(x.key[:0], r.base...), kind), prefix...)
	err := r.scan(prefix, from, func(k, v []byte) bool {
		r.call.LeaveStore(nil)
		x.failed = fn(k[len(r.base)+1:], v)
		r.call.EnterStore()
		return x.failed == nil
	})
	if x.failed != nil && !errors.Is(x.failed, actor.SkipRest) {
		return x.failed
	}
	return err
}
