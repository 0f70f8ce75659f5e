package store

import (
	"io"
	"log/slog"
	"testing"

	"github.com/prometheus/client_golang/prometheus"
)

// A node that has used up its reserve serves, so it must be able to start again. TestStartOnANearlyFullDisk
// in e2e has a disk that is too full for that.
func TestOpenNeedsNoReserve(t *testing.T) {
	s, err := Open(Config{
		Dir: t.TempDir(), Logger: slog.New(slog.NewTextHandler(io.Discard, nil)), Metrics: NewMetrics(prometheus.NewRegistry()),
		Reserve: 1 << 60, MemTableBytes: mib,
	})
	if err != nil {
		t.Fatal(err)
	}
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
}
