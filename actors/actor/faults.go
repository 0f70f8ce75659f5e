package actor

import nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"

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
