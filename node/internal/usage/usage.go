// Package usage measures what fills one node's disk and memory, and finds its largest mailboxes.
//
// The package keeps no counters, so it costs nothing until an operator requests a measurement. It reads data that already
// exists: the sizes of files, the indexes of the store's tables, and Go's heap profile. Reads of the store run on worker
// goroutines, and an event loop only dispatches them.
package usage

import (
	"context"
	"errors"
	"sync"

	"github.com/rookery-im/rookery/internal/domain/limits"
	"github.com/rookery-im/rookery/internal/domain/observe"
	"github.com/rookery-im/rookery/persistence/store"
)

var errLoop = errors.New("one of its event loops does not respond")

// Meter measures a node's disk and memory usage. All exported fields must be set. A Meter is safe for concurrent use.
type Meter struct {
	Data, Media string       // paths of the data directory and the media directory
	MediaBytes  func() int64 // the total size of the stored media files
	Stores      []*store.Store
	// Shards returns the shards that the node leads, by number.
	Shards func(context.Context) (map[uint32]Scan, error)

	mu      sync.Mutex
	running *measurement
}

// Scan passes a shard's rows to visit, until visit returns false. It starts at the key that
// consists of the actor's prefix followed by rest. After an error, visit may still be running.
type Scan func(ctx context.Context, actor string, rest []byte, visit func(key, value []byte) bool) error

type measurement struct {
	done  chan struct{}
	usage observe.Usage
	err   error
}

// Measure returns this node's disk usage, memory usage and largest mailboxes. Concurrent callers share one measurement,
// which runs on a separate goroutine because a disk may hang.
func (m *Meter) Measure(ctx context.Context) (observe.Usage, error) {
	m.mu.Lock()
	if m.running == nil {
		m.running = &measurement{done: make(chan struct{})}
		go m.run(m.running)
	}
	r := m.running
	m.mu.Unlock()

	select {
	case <-r.done:
		return r.usage, r.err
	case <-ctx.Done():
		return observe.Usage{}, ctx.Err()
	}
}

func (m *Meter) run(r *measurement) {
	r.usage, r.err = m.measure()
	m.mu.Lock()
	defer m.mu.Unlock()
	m.running = nil
	close(r.done)
}

func (m *Meter) measure() (observe.Usage, error) {
	var node observe.NodeUsage
	node.Memory, node.ResidentBytes = measureMemory() // measured first, because the other measurements create garbage

	tables := sampleTables(m.Stores)
	node.Disk = m.measureDisk(tables.kinds)

	ctx, cancel := context.WithTimeout(context.Background(), limits.UsageTime)
	defer cancel()
	shards, err := m.Shards(ctx)
	if err != nil {
		return observe.Usage{}, errLoop
	}
	largest, err := findMailboxes(ctx, shards, tables.mailboxes)
	return observe.Usage{Nodes: []observe.NodeUsage{node}, Mailboxes: largest, Partial: err != nil}, nil
}

// other is the kind for bytes that no rule classifies.
const other = "other"

// apportion splits a byte count in proportion to the values in samples, and adds each share to its entry in kinds.
func apportion(kinds map[string]int64, bytes int64, samples map[string]int64) {
	var sampled int64
	for _, n := range samples {
		sampled += n
	}
	if sampled == 0 {
		kinds[other] += bytes
		return
	}
	for kind, n := range samples {
		kinds[kind] += int64(float64(bytes) * float64(n) / float64(sampled))
	}
}
