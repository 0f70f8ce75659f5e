// Package gauges lets several loops set one Prometheus gauge.
package gauges

import (
	"math"
	"sync"
	"sync/atomic"

	"github.com/prometheus/client_golang/prometheus"
)

// Share returns a gauge whose Set changes only the caller's share of sum.
func Share(sum prometheus.Gauge) prometheus.Gauge { return &share{Gauge: sum} }

type share struct {
	prometheus.Gauge
	bits atomic.Uint64
}

func (s *share) Set(v float64) {
	if old := math.Float64frombits(s.bits.Swap(math.Float64bits(v))); old != v {
		s.Add(v - old)
	}
}

// Flag returns a gauge that shows 1 while any of its shares is 1.
func Flag(g prometheus.Gauge) prometheus.Gauge { return &flag{Gauge: g} }

type flag struct {
	prometheus.Gauge
	mu  sync.Mutex
	sum float64
}

func (f *flag) Add(v float64) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.sum += v
	f.Set(min(f.sum, 1))
}
