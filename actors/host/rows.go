package host

import (
	"encoding/binary"
	"fmt"

	"github.com/rookery-im/rookery/actors/actor"
	"github.com/rookery-im/rookery/actors/host/internal/actorrows"
	"github.com/rookery-im/rookery/actors/internal/guard"
	"github.com/rookery-im/rookery/persistence/mailbox"
)

// Reader reads rows. Keys and values are valid during the call, or until the next one.
type Reader = actorrows.Reader

func (s *Shard) rowsIn(r Reader, id string) *actorrows.Rows {
	return actorrows.New(r, nil, &s.cfg.Space, id)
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
func fetch[T any](s *Shard, read func(*actorrows.Rows) (T, error), then func(T)) {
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

// StoredRows reads the rows of a shard that is not running.
func StoredRows(from Store, space mailbox.Space) actor.ShardRows {
	return GuardedRows(from, space, nil)
}

// GuardedRows is StoredRows for actors' code that call runs.
func GuardedRows(from Reader, space mailbox.Space, call *guard.Call) actor.ShardRows {
	return &actorrows.Rows{Reader: from, Call: call, Space: &space, Base: space.User("")}
}

// ReadEra reads the era from a shard's own rows.
func ReadEra(rows actor.Rows) (actor.Era, error) {
	value, ok, err := rows.Get(byte(mailbox.Era), nil)
	switch {
	case !ok || err != nil:
		return 0, err
	case len(value) != 4:
		return 0, fmt.Errorf("damaged: the era has %d bytes", len(value))
	}
	return actor.Era(binary.BigEndian.Uint32(value)), nil
}
