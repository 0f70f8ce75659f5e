package logrepair

import (
	"errors"
	"log/slog"
	"slices"
	"testing"
	"time"

	"github.com/rookery-im/rookery/cluster/shard"
)

type replicas struct{ err error }

func (r *replicas) Err() error { return r.err }

func (r *replicas) Resume() error {
	r.err = nil
	return nil
}

// The disk is full for 100 s. Repairs back off up to 30 s, and the replicas resume
// after the first one that succeeds.
func TestRepairBacksOffAndResumes(t *testing.T) {
	var second int64
	var attempts []int64
	set := &replicas{shard.ErrLog}
	r := &Repairer{Replicas: set, Go: func(f func()) { f() }, Log: slog.New(slog.DiscardHandler), Repair: func() error {
		attempts = append(attempts, second)
		if second < 100 {
			return errors.New("disk full")
		}
		return nil
	}}
	for ; second < 200; second++ {
		r.Tick(time.Unix(second, 0)) // starts a repair
		r.Tick(time.Unix(second, 0)) // collects its result
	}
	if want := []int64{0, 1, 3, 7, 15, 31, 61, 91, 121}; !slices.Equal(attempts, want) || set.err != nil {
		t.Errorf("repairs at %v, want %v; replicas: %v", attempts, want, set.err)
	}
}
