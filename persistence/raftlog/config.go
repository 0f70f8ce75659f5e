package raftlog

import (
	"errors"
	"fmt"
	"log/slog"

	"github.com/rookery-im/rookery/internal/domain/limits"
)

// Missing selects what Open does if it finds no log.
type Missing uint8

const (
	// Create starts a new log in an empty directory.
	Create Missing = iota
	// Refuse fails with ErrLost. Use it when other files show that a log existed.
	Refuse
)

// String names the value for logs.
func (m Missing) String() string {
	switch m {
	case Create:
		return "create"
	case Refuse:
		return "refuse"
	default:
		return fmt.Sprintf("Missing(%d)", uint8(m))
	}
}

// Config configures a log. Dir or Disk is required; other zero values mean the default.
type Config struct {
	Dir     string
	Missing Missing
	// ReadOnly leaves Dir exactly as it is, and takes no lock. The caller must only read.
	ReadOnly bool

	SegmentBytes   int // size of a segment file
	TailBytes      int // newest entries kept in memory, all groups together
	GroupTailBytes int // the same, one group
	// RetainBytes bounds the segments that are kept although no restart needs
	// them, for followers that are behind. Negative: none.
	RetainBytes int
	// HoldBytes returns the current bound of the further segments that RaftGroup.Hold keeps.
	// It is called whenever checkpoints are saved. Nil: no bound.
	HoldBytes func() int64

	Disk    Disk         // instead of Dir
	Metrics *Metrics     // nil: not counted
	Logger  *slog.Logger // nil: silent

	// Spawn runs the preparation of a segment. The default starts a goroutine; a simulation
	// runs it inline.
	Spawn func(func())
}

const (
	minSegment = 4 << 10
	maxSegment = 1 << 30
)

func (c Config) withDefaults() Config {
	if c.SegmentBytes == 0 {
		c.SegmentBytes = limits.LogSegment
	}
	if c.TailBytes == 0 {
		c.TailBytes = limits.LogTail
	}
	if c.GroupTailBytes == 0 {
		c.GroupTailBytes = limits.LogGroupTail
	}
	if c.RetainBytes == 0 {
		c.RetainBytes = limits.LogRetain
	}
	if c.Metrics == nil {
		c.Metrics = NewMetrics(nil)
	}
	if c.Spawn == nil {
		c.Spawn = func(f func()) { go f() }
	}
	if c.Logger == nil {
		c.Logger = slog.New(slog.DiscardHandler)
	}
	return c
}

// Validate reports everything that is wrong with the configuration.
func (c Config) Validate() error {
	c = c.withDefaults()
	var errs []error
	if c.Dir == "" && c.Disk == nil {
		errs = append(errs, errors.New("raftlog: no directory given"))
	}
	if c.Missing > Refuse {
		errs = append(errs, fmt.Errorf("raftlog: unknown %v", c.Missing))
	}
	if c.SegmentBytes < minSegment || c.SegmentBytes > maxSegment {
		errs = append(errs, fmt.Errorf("raftlog: segment of %d bytes, want %d to %d",
			c.SegmentBytes, minSegment, maxSegment))
	}
	if c.TailBytes < 0 || c.GroupTailBytes < 0 {
		errs = append(errs, errors.New("raftlog: negative memory bound"))
	}
	return errors.Join(errs...)
}
