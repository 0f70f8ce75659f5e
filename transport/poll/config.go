package poll

import (
	"errors"
	"fmt"
	"time"
)

// Config configures a loop. A zero value means the default.
type Config struct {
	ReadBuffer int // bytes read at once; 64 KiB
	Events     int // events fetched at once; 1024
	KeepBytes  int // bytes of unused buffers kept for each size; 8 MiB

	// Helped is the number of connections from which a Flush offloads its writes to a second
	// goroutine. Zero means never.
	Helped int

	// Gather is the least time between two reads of the sockets, while at least 500 connections a
	// second send at a human rate. Their frames then share rounds. Zero means none.
	Gather time.Duration

	// RoundBytes and Round bound how much one Wait reads before the responses are written: 256 KiB
	// and 10 ms. Each connection that is read also counts as 1 KiB, or less for a heartbeat. The last one may exceed
	// the bound by its share. That is a few hundred messages, which share one disk write.
	RoundBytes int
	Round      time.Duration
	Clock      func() time.Time // time.Now
}

func (c Config) withDefaults() Config {
	if c.ReadBuffer == 0 {
		c.ReadBuffer = 64 << 10
	}
	if c.Events == 0 {
		c.Events = 1024
	}
	if c.KeepBytes == 0 {
		c.KeepBytes = 8 << 20
	}
	if c.RoundBytes == 0 {
		c.RoundBytes = 256 << 10
	}
	if c.Round == 0 {
		c.Round = 10 * time.Millisecond
	}
	if c.Clock == nil {
		c.Clock = time.Now
	}
	return c
}

// Validate reports every fault at once.
func (c Config) Validate() error {
	var errs []error
	if c.ReadBuffer < 0 || c.ReadBuffer > 1<<24 {
		errs = append(errs, fmt.Errorf("poll: ReadBuffer is %d bytes", c.ReadBuffer))
	}
	if c.Events < 0 || c.Events > 1<<16 {
		errs = append(errs, fmt.Errorf("poll: Events is %d", c.Events))
	}
	if c.KeepBytes < 0 {
		errs = append(errs, fmt.Errorf("poll: KeepBytes is %d", c.KeepBytes))
	}
	if c.RoundBytes < 0 {
		errs = append(errs, fmt.Errorf("poll: RoundBytes is %d", c.RoundBytes))
	}
	if c.Round < 0 || c.Round > time.Second {
		errs = append(errs, fmt.Errorf("poll: Round is %v", c.Round))
	}
	if c.Gather < 0 || c.Gather > time.Second {
		errs = append(errs, fmt.Errorf("poll: Gather is %v", c.Gather))
	}
	return errors.Join(errs...)
}

// Handler receives connection events on the loop's goroutine, from Wait or Flush.
type Handler interface {
	// Data delivers bytes that are valid only during the call. The handler may overwrite them.
	Data(id ID, b []byte)
	// Wrote is called after a write; left bytes are still queued.
	Wrote(id ID, left int)
	// Gone is called when the peer has ended its stream (io.EOF) or the connection has failed.
	// Nothing more is read, and the handler must close the ID.
	Gone(id ID, err error)
}

// Stats count since the start.
type Stats struct {
	Read, Written           uint64 // bytes
	Reads, Writes, ShortOut uint64 // system calls; partial writes

	// These count the turns of quiet connections that have read no more than a heartbeat, with the handler's time.
	HeartbeatReads uint64
	HeartbeatTime  time.Duration
}

// Plus adds the counts of two loops.
func (s Stats) Plus(o Stats) Stats {
	return Stats{
		Read: s.Read + o.Read, Written: s.Written + o.Written,
		Reads: s.Reads + o.Reads, Writes: s.Writes + o.Writes, ShortOut: s.ShortOut + o.ShortOut,
		HeartbeatReads: s.HeartbeatReads + o.HeartbeatReads, HeartbeatTime: s.HeartbeatTime + o.HeartbeatTime,
	}
}
