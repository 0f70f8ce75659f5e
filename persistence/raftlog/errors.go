package raftlog

import (
	"errors"
	"fmt"
)

var (
	// ErrDamaged matches every [DamagedError].
	ErrDamaged = errors.New("raftlog: damaged")
	// ErrLost means that a log which must exist is missing.
	ErrLost = errors.New("raftlog: the log is missing")
	// ErrClosed is returned by every call after Close.
	ErrClosed = errors.New("raftlog: closed")
	// ErrHeld means that Erase had to keep files for a follower. Call it again later.
	ErrHeld = errors.New("raftlog: log files with deleted data are kept for a replica that is catching up")
	// ErrTooLarge refuses an Append or a checkpoint above limits.LogWrite.
	// Nothing was written, the log stays usable.
	ErrTooLarge = errors.New("raftlog: write too large")
)

// DamagedError locates durable data that is now corrupt or missing. The log's files are left
// as they were found.
type DamagedError struct {
	File   string
	Offset int64
	Reason string
}

// recoveryAdvice ends the errors about lost or damaged data.
const recoveryAdvice = "Acknowledged writes may be missing, so this node must not start with this data. Check the disk. " +
	"In a cluster, remove the node (rookery ctl node remove) and let a new one join with an empty data directory. " +
	"A single node must be restored from a backup, and loses what was written after it"

func (e *DamagedError) Error() string {
	return fmt.Sprintf("raftlog: %s is damaged at offset %d: %s. %s", e.File, e.Offset, e.Reason, recoveryAdvice)
}

// Is makes errors.Is(err, ErrDamaged) hold.
func (e *DamagedError) Is(target error) bool { return target == ErrDamaged }
