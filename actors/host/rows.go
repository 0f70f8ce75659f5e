package host

import (
	"errors"
	"slices"

	"github.com/rookery-im/rookery/actors/actor"
)

// ScanFunc has the signature of Store.Scan.
type ScanFunc = func(prefix, from []byte, fn func(key, value []byte) bool) error

// actorRows implements actor.Rows for one actor. The rows of the empty id are
// the shard's own.
type actorRows struct {
	scan  ScanFunc
	shard *Shard // nil off the loop
	base  []byte
	read  int // rows scanned
}

func (s *Shard) rowsOf(id string) *actorRows {
	return &actorRows{scan: s.cfg.Store.Scan, shard: s, base: s.cfg.Space.User(id)}
}

func (r *actorRows) key(kind byte, suffix []byte) []byte {
	return slices.Concat(r.base, []byte{kind}, suffix)
}

func (r *actorRows) Local(id string) actor.Rows {
	if r.shard == nil {
		return nil
	}
	return r.shard.rowsOf(id)
}

func (r *actorRows) Get(kind byte, suffix []byte) (value []byte, ok bool, err error) {
	key := r.key(kind, suffix)
	if r.shard != nil {
		r.read++
		return r.shard.cfg.Store.Get(key) // a scan would open a Badger iterator
	}
	err = r.scan(key, nil, func(k, v []byte) bool {
		if ok = len(k) == len(key); ok {
			value = slices.Clone(v)
		}
		return false
	})
	return value, ok, err
}

func (r *actorRows) Any() (found bool, err error) {
	err = r.scan(r.base, nil, func(_, _ []byte) bool { found = true; return false })
	return found, err
}

func (r *actorRows) Scan(kind byte, prefix, from []byte, fn func(suffix, value []byte) error) error {
	if from != nil {
		from = r.key(kind, from)
	}
	var failed error
	err := r.scan(r.key(kind, prefix), from, func(k, v []byte) bool {
		r.read++
		failed = fn(k[len(r.base)+1:], v)
		return failed == nil
	})
	if failed != nil && !errors.Is(failed, actor.SkipRest) {
		return failed
	}
	return err
}
