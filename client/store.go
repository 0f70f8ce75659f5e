package client

import "context"

// Store keeps what a device must remember across restarts: its token and number, its
// mailbox cursor, and the messages that have no result yet. It is a small table of
// records that only the client interprets.
//
// Use NewMemoryStore, OpenFileStore, or your own; package storetest has the
// tests that each must pass. A client calls one method at a time.
//
// A store that keeps earlier values on disk should also have FileStore's method Compact. The
// client calls it after a message was deleted, and after a logout or an unlinking.
type Store interface {
	// Load gives all records, in ascending order of key.
	Load(ctx context.Context) ([]Record, error)
	// Apply writes the records in order and atomically: after a crash, all of them
	// are present or none, and none without those of earlier calls. The records must
	// survive the process, but need not yet survive a power cut. After an error the
	// store's content is unknown, and the client stops.
	Apply(ctx context.Context, records []Record) error
	// Sync makes everything applied survive a power cut.
	Sync(ctx context.Context) error
	// Close releases the store's resources. Client.Close calls it.
	Close() error
}

// Record is one entry of a Store. A nil Value deletes the key; an empty one does not.
type Record struct {
	Key   string
	Value []byte
}
