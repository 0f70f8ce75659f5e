package media

import (
	"maps"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promauto"
)

const (
	// popularIDs is how many ids have a count.
	popularIDs = 4096
	// popularHalfLife is how often the counts are halved.
	popularHalfLife = 10 * time.Minute
)

// popularity finds the most downloaded ids with the Misra-Gries algorithm. A count is never too
// high, and is too low by at most total/popularIDs.
type popularity struct {
	now func() time.Time

	mu       sync.Mutex
	counts   map[string]uint64
	total    uint64
	halvedAt time.Time
}

func newPopularity(r prometheus.Registerer, now func() time.Time) *popularity {
	p := &popularity{now: now, counts: map[string]uint64{}, halvedAt: now()}
	for _, top := range []int{1, 10, 100} {
		promauto.With(r).NewGaugeFunc(prometheus.GaugeOpts{
			Name: "rookery_media_download_share", Help: "Fraction of recent downloads that were for the most popular media ids. The 'top' label is the number of ids counted: 1, 10 or 100.",
			ConstLabels: prometheus.Labels{"top": strconv.Itoa(top)},
		}, func() float64 { return p.share(top) })
	}
	return p
}

func (p *popularity) count(id string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.age()
	p.total++
	if p.counts[id]++; len(p.counts) > popularIDs {
		p.reduce(func(count uint64) uint64 { return count - 1 })
	}
}

// share returns the part of the downloads that went to the top ids, or 0 if there were none.
func (p *popularity) share(top int) float64 {
	p.mu.Lock()
	p.age()
	counts, total := slices.Collect(maps.Values(p.counts)), p.total
	p.mu.Unlock()
	slices.Sort(counts)
	var sum uint64
	for _, count := range counts[max(0, len(counts)-top):] {
		sum += count
	}
	return float64(sum) / float64(max(total, 1))
}

func (p *popularity) age() {
	if periods := int64(p.now().Sub(p.halvedAt) / popularHalfLife); periods > 0 {
		p.halvedAt = p.halvedAt.Add(time.Duration(periods) * popularHalfLife)
		p.total >>= periods
		p.reduce(func(count uint64) uint64 { return count >> periods })
	}
}

// reduce lowers every count, and forgets the ids that reach 0.
func (p *popularity) reduce(lower func(uint64) uint64) {
	for id, count := range p.counts {
		if p.counts[id] = lower(count); p.counts[id] == 0 {
			delete(p.counts, id)
		}
	}
}
