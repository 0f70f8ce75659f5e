package shard

import (
	"errors"

	"go.etcd.io/raft/v3"
)

var errNoStorage = errors.New("shard: this node has no storage")

// NoStorage is the Log and Store of a Set that never has a group. Config.Rows must be
// nil, so that the Set declines every snapshot.
type NoStorage struct{}

func (NoStorage) Append([]Update) error                { return errNoStorage }
func (NoStorage) Sync() error                          { return errNoStorage }
func (NoStorage) SaveCheckpoints([]Checkpoint) error   { return errNoStorage }
func (NoStorage) Groups() []uint32                     { return nil }
func (NoStorage) Checkpoint(uint32) (Checkpoint, bool) { return Checkpoint{}, false }
func (NoStorage) Storage(uint32) raft.Storage          { return nil }
func (NoStorage) Bytes() int                           { return 0 }
func (NoStorage) Freeze() (Frozen, bool)               { return nil, false }
func (NoStorage) Thaw(Frozen, error)                   {}
