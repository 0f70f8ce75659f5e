package host

import (
	"encoding/binary"
	"fmt"

	"github.com/rookery-im/rookery/actors/actor"
	"github.com/rookery-im/rookery/actors/internal/guard"
	"github.com/rookery-im/rookery/persistence/mailbox"
)

// StoredRows reads the rows of a shard that is not running.
func StoredRows(from Store, space mailbox.Space) actor.ShardRows {
	return GuardedRows(from, space, nil)
}

// GuardedRows is StoredRows for actors' code that call runs.
func GuardedRows(from Reader, space mailbox.Space, call *guard.Call) actor.ShardRows {
	return &actorRows{reader: from, call: call, space: &space, base: space.User("")}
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
