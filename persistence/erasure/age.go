package erasure

import (
	"os"
	"strings"
	"sync"
	"time"

	"github.com/rookery-im/rookery/internal/atomicfile"
)

// cleanMark is the latest time of which nothing deleted is left on disk.
type cleanMark struct {
	mu      sync.Mutex
	at      time.Time
	passed  bool   // a pass has completed in this run
	changes uint64 // Replicas.Changes at its start
}

// Age returns how long ago, at most, the oldest deleted data that is still on disk was deleted.
// It is zero if there is none. Any goroutine may call it.
func (e *Eraser) Age() time.Duration {
	at, current := e.cleanAt()
	if current {
		return 0
	}
	return time.Since(at)
}

// cleanAt returns the mark, after moving it to now if nothing has changed since the last pass began.
func (e *Eraser) cleanAt() (at time.Time, current bool) {
	now, m := time.Now(), &e.clean
	m.mu.Lock()
	defer m.mu.Unlock()
	if current = m.passed && m.changes == e.cfg.Replicas.Changes(); current {
		m.at = now
	}
	return m.at, current
}

func (m *cleanMark) set(at time.Time, changes uint64) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.at, m.changes, m.passed = at, changes, true
}

// readMark returns the time of an earlier run, or else now.
func readMark(path string) (at time.Time, found bool) {
	text, _ := os.ReadFile(path) // a missing file does not parse
	at, err := time.Parse(time.RFC3339, strings.TrimSpace(string(text)))
	if now := time.Now(); err != nil || at.After(now) {
		return now, false
	}
	return at, true
}

func (e *Eraser) saveMark() {
	at, _ := e.cleanAt()
	if err := atomicfile.Write(e.cfg.File, []byte(at.UTC().Format(time.RFC3339)+"\n")); err != nil {
		e.cfg.Logger.Warn("cannot save the time of the last erasure; its age will be wrong after a restart", "err", err)
	}
}
