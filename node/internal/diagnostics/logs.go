package diagnostics

import (
	"bytes"
	"context"
	"io"
	"log/slog"
	"strings"
	"sync"

	"github.com/rookery-im/rookery/internal/domain/limits"
)

// slowSendMark identifies the log line about slow sends. An attribute value cannot contain the mark, because the log
// handler escapes quotes in values.
var slowSendMark = []byte(` msg="slow sends"`)

// Logs keeps a node's recent log lines in memory. Slow sends have their own ring buffer, so that
// other lines cannot evict them. The zero value is ready for use by any goroutine.
type Logs struct{ general, slowSends ring }

// Tee returns a logger that writes to both log and l. The level of log does not affect l, which receives every line at
// Info level or above. Debug lines are left out because they quote what clients have sent.
func (l *Logs) Tee(log *slog.Logger) *slog.Logger {
	recent := slog.NewTextHandler(l, &slog.HandlerOptions{Level: slog.LevelInfo})
	// The in-memory handler runs first, because a write to the node's own log output may block.
	return slog.New(slog.NewMultiHandler(recent, log.Handler()))
}

// Write stores one log line. The handler that Tee creates calls it once for each line.
func (l *Logs) Write(line []byte) (int, error) {
	if bytes.Contains(line, slowSendMark) {
		l.slowSends.add(line)
	} else {
		l.general.add(line)
	}
	return len(line), nil
}

// ring keeps the newest lines, up to limits.DebugLogBytes.
type ring struct {
	mu    sync.Mutex
	lines []string
	bytes int
}

func (r *ring) add(line []byte) {
	kept := string(line)
	if len(line) > limits.DebugLogLine {
		// Cut between words, because the redactor would not recognize a partial address.
		lastSpace := bytes.LastIndexByte(line[:limits.DebugLogLine], ' ')
		kept = string(line[:lastSpace+1]) + "(truncated)\n"
	}

	r.mu.Lock()
	defer r.mu.Unlock()
	r.lines, r.bytes = append(r.lines, kept), r.bytes+len(kept)
	for r.bytes > limits.DebugLogBytes {
		r.bytes -= len(r.lines[0])
		r.lines[0], r.lines = "", r.lines[1:]
	}
}

func (r *ring) copyTo(_ context.Context, w io.Writer) error {
	r.mu.Lock()
	text := strings.Join(r.lines, "")
	r.mu.Unlock()
	_, err := io.WriteString(w, text)
	return err
}
