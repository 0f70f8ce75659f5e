package store

import (
	"context"
	"fmt"
	"log/slog"
	"strings"
	"sync/atomic"
)

// badgerLog forwards Badger's messages, its info messages at debug level. It also counts
// errors, because Badger retries a failed flush forever and reports that nowhere else. Badger
// logs the key of an unreadable value; keys hold user names but no secrets.
type badgerLog struct {
	log *slog.Logger
	m   *Metrics
	// whilePaused may hold a function that Flatten calls once it has stopped the compactors.
	whilePaused *atomic.Pointer[func()]
	guard       *guard // may be nil
}

// The messages that Badger logs at the points which the guard needs. It has no other hooks.
const (
	openFailed       = "Received err: %v. Cleaning up..."
	flushFailed      = "error flushing memtable to disk: %v, retrying"
	tableBuilt       = "[%d] LOG Compact. Added %d keys. Skipped %d keys. Iteration took: %v"
	compactionDone   = "[Compactor: %d] Compaction for level: %d DONE"
	compactionFailed = "[Compactor: %d] LOG Compact FAILED with error: %+v: %+v"
)

func (b badgerLog) tellGuard(format string, args []any) {
	if b.guard == nil || len(args) == 0 {
		return
	}
	switch compactor, _ := args[0].(int); format {
	case openFailed:
		b.guard.pass(opener)
	case flushFailed:
		b.guard.flushFailed()
	case tableBuilt:
		keys, _ := args[1].(uint64)
		b.guard.building(compactor, uint32(keys))
	case compactionDone, compactionFailed:
		b.guard.compacted(compactor, format == compactionFailed)
	}
}

func (b badgerLog) emit(level slog.Level, format string, args []any) {
	if b.log.Enabled(context.Background(), level) {
		b.log.Log(context.Background(), level, "badger: "+strings.TrimSpace(fmt.Sprintf(format, args...)))
	}
}

func (b badgerLog) Errorf(format string, args ...any) {
	b.m.BadgerLog.WithLabelValues("error").Inc()
	b.emit(slog.LevelError, format, args)
	b.tellGuard(format, args)
}

func (b badgerLog) Warningf(format string, args ...any) {
	b.m.BadgerLog.WithLabelValues("warning").Inc()
	b.emit(slog.LevelWarn, format, args)
	b.tellGuard(format, args)
}

// flattenStep starts a message that Flatten logs on its caller's goroutine, before it compacts.
const flattenStep = "Level: %d. %8s Size."

func (b badgerLog) Infof(format string, args ...any) {
	if b.whilePaused != nil && strings.HasPrefix(format, flattenStep) {
		if f := b.whilePaused.Load(); f != nil {
			(*f)()
		}
	}
	b.emit(slog.LevelDebug, format, args)
}

func (b badgerLog) Debugf(format string, args ...any) { b.tellGuard(format, args) }
