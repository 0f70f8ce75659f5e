package shard

import (
	"context"
)

// KeySpace identifies the rows of a replica: one version of its group's keys.
type KeySpace struct{ Group, Version uint32 }

// Rows gives snapshots access to the machines' rows in the store.
type Rows interface {
	// Snapshot opens the rows as of the last completed checkpoint, or returns false if there
	// is none yet. It is called on the loop.
	Snapshot(KeySpace) (Snapshot, bool)
	// Load starts loading rows into an unused key space. It is called on the loop.
	Load(KeySpace) Load
	// Erase deletes a key space that is no longer written. It is called off the loop.
	Erase(context.Context, KeySpace) error
	// Spaces returns the key spaces that have rows on disk. It is called on the loop.
	Spaces() []KeySpace
}

// Snapshot is a consistent view of a replica's rows. Scan is called off the loop.
type Snapshot interface {
	// Scan calls fn for each row from a key on, in ascending order, until fn returns false.
	// Key and value are valid only during the call.
	Scan(from []byte, fn func(key, value []byte) bool) error
	Close()
}

// Load writes the rows of an incoming snapshot. It is called off the loop, one call at a time.
type Load interface {
	Write(context.Context, []Row) error
	// Sync returns when all of it is durable.
	Sync() error
}
