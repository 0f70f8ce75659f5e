package host

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/rookery-im/rookery/internal/domain/job"
)

// Metrics covers all shards of a node.
type Metrics struct {
	Live           prometheus.Gauge
	Hibernated     prometheus.Gauge
	RowBytes       prometheus.Gauge
	OutboxDepth    prometheus.Gauge
	Activations    prometheus.Counter
	Hibernations   prometheus.Counter
	Restarts       prometheus.Counter
	Reads          prometheus.Counter
	Held           prometheus.Counter
	BatchMutations prometheus.Histogram
	BatchBytes     prometheus.Histogram
	Drops          *prometheus.CounterVec

	dropBatch, dropBusy, dropInput, dropStep, dropTerm, dropWatch prometheus.Counter

	displaced   prometheus.Counter
	quarantined prometheus.Gauge

	jobs, jobBytes [job.Queues]prometheus.Gauge
}

// NewMetrics creates the metrics, and registers them unless with is nil.
func NewMetrics(with prometheus.Registerer) *Metrics {
	gauge := func(name, help string) prometheus.Gauge {
		return prometheus.NewGauge(prometheus.GaugeOpts{Namespace: "rookery", Subsystem: "host", Name: name, Help: help})
	}
	counter := func(name, help string) prometheus.Counter {
		return prometheus.NewCounter(prometheus.CounterOpts{Namespace: "rookery", Subsystem: "host", Name: name, Help: help})
	}
	histogram := func(name, help string, from float64, factor float64) prometheus.Histogram {
		return prometheus.NewHistogram(prometheus.HistogramOpts{
			Namespace: "rookery", Subsystem: "host", Name: name, Help: help,
			Buckets: prometheus.ExponentialBuckets(from, factor, 13),
		})
	}
	m := &Metrics{
		Live:           gauge("live_actors", "Active actors."),
		Hibernated:     gauge("hibernated_rows", "Hibernated actors that have an attached session or a pending deadline."),
		RowBytes:       gauge("row_bytes", "Memory used by the in-memory records of active and hibernated actors."),
		OutboxDepth:    gauge("outbox_steps", "Messages that have been sent to other shards and are not yet acknowledged."),
		quarantined:    gauge("quarantined_actors", "Actors that are quarantined after a failure, in the shards that this node leads."),
		Activations:    counter("activations_total", "Actors loaded from the store."),
		Hibernations:   counter("hibernations_total", "Actors hibernated."),
		Restarts:       counter("restarts_total", "Actors restarted after a panic."),
		Reads:          counter("reads_total", "Read-only batches, which waited for a Raft ReadIndex instead of a log write."),
		Held:           counter("held_total", "Batch proposals that Raft refused."),
		displaced:      counter("history_displaced_total", "Old messages deleted because a history reached history-quota."),
		BatchMutations: histogram("batch_mutations", "Mutations per proposed batch.", 1, 2),
		BatchBytes:     histogram("batch_bytes", "Bytes per proposed batch.", 64, 4),
		Drops: prometheus.NewCounterVec(prometheus.CounterOpts{
			Namespace: "rookery", Subsystem: "host", Name: "drops_total",
			Help: "Work that was dropped, by reason: batch (Raft lost the batch), busy (a queue was full), input (the actor panicked), step (a message between actors had an invalid id), term (the batch was built in another Raft term) or watch (too many watchers).",
		}, []string{"reason"}),
	}
	m.dropBatch = m.Drops.WithLabelValues("batch")
	m.dropBusy = m.Drops.WithLabelValues("busy")
	m.dropInput = m.Drops.WithLabelValues("input")
	m.dropStep = m.Drops.WithLabelValues("step")
	m.dropTerm = m.Drops.WithLabelValues("term")
	m.dropWatch = m.Drops.WithLabelValues("watch")
	byQueue := func(name, help string) *prometheus.GaugeVec {
		return prometheus.NewGaugeVec(prometheus.GaugeOpts{Namespace: "rookery", Subsystem: "jobs", Name: name, Help: help}, []string{"queue"})
	}
	jobs, jobBytes := byQueue("queued", "Jobs queued in the shards that this node leads."), byQueue("queued_bytes", "Size of the jobs queued in the shards that this node leads.")
	for q := range job.Queues {
		m.jobs[q], m.jobBytes[q] = jobs.WithLabelValues(q.String()), jobBytes.WithLabelValues(q.String())
	}
	if with != nil {
		with.MustRegister(m.Live, m.Hibernated, m.RowBytes, m.OutboxDepth, m.Activations, m.Hibernations,
			m.Restarts, m.Reads, m.Held, m.BatchMutations, m.BatchBytes, m.Drops, m.displaced, m.quarantined, jobs, jobBytes)
	}
	return m
}

// reported is one shard's share of the node's gauges.
type reported struct{ live, hibernated, bytes, outbox, quarantined int }

func (m *Metrics) report(last *reported, now reported) {
	m.Live.Add(float64(now.live - last.live))
	m.Hibernated.Add(float64(now.hibernated - last.hibernated))
	m.RowBytes.Add(float64(now.bytes - last.bytes))
	m.OutboxDepth.Add(float64(now.outbox - last.outbox))
	m.quarantined.Add(float64(now.quarantined - last.quarantined))
	*last = now
}
