package actor

import (
	"cmp"
	"time"

	"github.com/rookery-im/rookery/persistence/mailbox"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// ReprieveOf returns the Tick.Expiry before which nothing that waits for an actor of this shard may expire by age,
// because the actor is or was quarantined, or 0. While the end is open, the result is a minute after expiry.
// Call it only for something that would expire, because it may need the disk.
func ReprieveOf(rows Rows, id string, expiry uint64) (uint64, error) {
	shard := rows.Local("")
	if shard == nil {
		return 0, nil
	}
	value, ok, err := shard.Get(byte(mailbox.Reprieve), []byte(id))
	if !ok || err != nil {
		return 0, err
	}
	var row storepb.ReprieveRow
	err = row.UnmarshalVT(value)
	return cmp.Or(row.GetUntil(), expiry+uint64(time.Minute.Milliseconds())), err
}

// Deletion deletes a quarantined actor. It must not need the actor to load, nor any of its rows to make sense.
// Its methods may run off the loop and more than once, and read Context.Rows.
type Deletion interface {
	// Asked reports whether a request is the operator's or the backend's order to delete the actor.
	Asked(ask *nodepb.Ask) bool
	// Row is called for each of the actor's rows. The host deletes the row unless keep is set.
	Row(ctx Context, id string, row Row) (keep bool, out Output)
	// Finish turns the kept rows into those of a deleted actor.
	Finish(ctx Context, id string) Output
}

// Row is one stored row of an actor.
type Row struct {
	Kind          byte
	Suffix, Value []byte
}

// Blame takes the error of reading another actor's rows, which came from Rows.Local. It returns nil if
// the host holds that actor responsible. The caller then goes on without what it could not read.
func Blame(rows Rows, err error) error {
	if owner, ok := rows.(interface{ Blame(error) bool }); err != nil && ok && owner.Blame(err) {
		return nil
	}
	return err
}
