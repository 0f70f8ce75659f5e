package shard

import (
	"context"
	"fmt"
	"log/slog"
	"strings"

	"github.com/rookery-im/rookery/internal/invariant"
)

// raftLogger forwards Raft's log. Elections in 64 groups produce many lines, so everything
// below a warning is logged at debug level.
type raftLogger struct {
	log           *slog.Logger
	onLostEntries func(evidence string) error // may be nil
}

func (l raftLogger) at(level slog.Level, msg func() string) {
	if l.log.Enabled(context.Background(), level) {
		l.log.Log(context.Background(), level, msg())
	}
}

func (l raftLogger) plain(level slog.Level, v []any) {
	l.at(level, func() string { return fmt.Sprint(v...) })
}

func (l raftLogger) format(level slog.Level, format string, v []any) {
	l.at(level, func() string { return fmt.Sprintf(format, v...) })
}

// warningLevel demotes one harmless warning: after every restart, each group declines to
// campaign until it has replayed its configuration changes.
func warningLevel(format string) slog.Level {
	if strings.Contains(format, "cannot campaign") {
		return slog.LevelDebug
	}
	return slog.LevelWarn
}

func (l raftLogger) Debug(v ...any)                   { l.plain(slog.LevelDebug, v) }
func (l raftLogger) Debugf(format string, v ...any)   { l.format(slog.LevelDebug, format, v) }
func (l raftLogger) Info(v ...any)                    { l.plain(slog.LevelDebug, v) }
func (l raftLogger) Infof(format string, v ...any)    { l.format(slog.LevelDebug, format, v) }
func (l raftLogger) Warning(v ...any)                 { l.plain(slog.LevelWarn, v) }
func (l raftLogger) Warningf(format string, v ...any) { l.format(warningLevel(format), format, v) }
func (l raftLogger) Error(v ...any)                   { l.plain(slog.LevelError, v) }
func (l raftLogger) Errorf(format string, v ...any)   { l.format(slog.LevelError, format, v) }
func (l raftLogger) Fatal(v ...any)                   { invariant.Check(false, "raft: %s", fmt.Sprint(v...)) }
func (l raftLogger) Fatalf(format string, v ...any) {
	invariant.Check(false, "raft: %s", fmt.Sprintf(format, v...))
}
func (l raftLogger) Panic(v ...any) { invariant.Check(false, "raft: %s", fmt.Sprint(v...)) }
func (l raftLogger) Panicf(format string, v ...any) {
	if strings.HasPrefix(format, "tocommit(") && l.onLostEntries != nil { // the leader knows of entries that this replica has confirmed, and lacks
		err := l.onLostEntries("it is an older copy, or its disk has lost synced writes")
		l.log.Error("this node has lost log entries that it had acknowledged", "err", err)
	}
	invariant.Check(false, "raft: %s", fmt.Sprintf(format, v...))
}
