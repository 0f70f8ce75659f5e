package admission

import (
	"log/slog"
	"net/http"
	"sync/atomic"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"go.uber.org/goleak"

	"github.com/rookery-im/rookery/internal/domain/limits"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// testTimeout is how long a test waits for something that must happen.
const testTimeout = 20 * time.Second

type clock struct{ nanos atomic.Int64 }

func (c *clock) now() time.Time          { return time.Unix(1_700_000_000, c.nanos.Load()) }
func (c *clock) advance(d time.Duration) { c.nanos.Add(int64(d)) }

// newGate returns a gate whose clock moves only when the test advances it.
func newGate(failedAttempts, acceptRate int) (*Gate, *clock) {
	c := &clock{}
	return New(Config{
		Unauthenticated: limits.Unauthenticated, Handshakes: limits.Handshakes, FailedAttempts: failedAttempts, AcceptRate: acceptRate,
		IsHandshake: func(r *http.Request) bool { return r.URL.Path == "/handshake" },
		Clock:       c.now, Log: slog.New(slog.DiscardHandler),
		Drops:        prometheus.NewCounterVec(prometheus.CounterOpts{Name: "drops"}, []string{"reason"}),
		AcceptErrors: prometheus.NewCounter(prometheus.CounterOpts{Name: "errors"}),
	}), c
}
