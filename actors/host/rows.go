package host

import (
	"errors"
	"slices"

	"github.com/rookery-im/rookery/actors/actor"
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
	space  *mailbox.Space // nil if the rows of other actors may not be read
	base   []byte
	last   []byte // the key of the last Get, for reuse
	read   int    // rows scanned
}

// rowsOf returns an actor's rows for a single use, which bypasses the cache.
func (s *Shard) rowsOf(id string) *actorRows {
	return &actorRows{reader: s.cfg.Store, space: &s.cfg.Space, base: s.cfg.Space.User(id)}
}

// cachedRowsOf returns an actor's rows for its own use. Only the leader may read them.
func (s *Shard) cachedRowsOf(id string) *actorRows {
	r := s.rowsOf(id)
	if s.cfg.Cache != nil {
		r.reader = s.cfg.Cache
	}
	return r
}

func (r *actorRows) key(kind byte, suffix []byte) []byte {
	return slices.Concat(r.base, []byte{kind}, suffix)
}

func (r *actorRows) Local(id string) actor.Rows {
	if r.space == nil {
		return nil
	}
	return &actorRows{reader: r.reader, space: r.space, base: r.space.User(id)}
}

func (r *actorRows) Get(kind byte, suffix []byte) (value []byte, ok bool, err error) {
	r.read++
	if r.last == nil {
		r.last = make([]byte, 0, len(r.base)+48)
	}
	r.last = append(append(append(r.last[:0], r.base...), kind), suffix...)
	return r.reader.Get(r.last)
}

func (r *actorRows) Any() (found bool, err error) {
	err = r.reader.Scan(r.base, r.base, func(_, _ []byte) bool { found = true; return false })
	return found, err
}

func (r *actorRows) Scan(kind byte, prefix, from []byte, fn func(suffix, value []byte) error) error {
	if from != nil {
		from = r.key(kind, from)
	}
	var failed error
	err := r.reader.Scan(r.key(kind, prefix), from, func(k, v []byte) bool {
		r.read++
		failed = fn(k[len(r.base)+1:], v)
		return failed == nil
	})
	if failed != nil && !errors.Is(failed, actor.SkipRest) {
		return failed
	}
	return err
}
