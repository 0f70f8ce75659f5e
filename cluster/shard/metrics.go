package shard

import (
	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promauto"
)

// Metrics are the metrics of a Set.
type Metrics struct {
	SyncSeconds       prometheus.Histogram
	CommitterSyncs    prometheus.Counter
	BatchGroups       prometheus.Histogram
	BatchBytes        prometheus.Histogram
	Entries           prometheus.Counter
	Proposals         prometheus.Gauge
	Leading           prometheus.Gauge
	Reads             prometheus.Counter
	Checkpoints       prometheus.Counter
	CheckpointErrors  prometheus.Counter
	CheckpointSeconds prometheus.Histogram
	Snapshots         *prometheus.CounterVec
	Dropped           *prometheus.CounterVec
}

// Reasons of Metrics.Dropped.
const (
	dropNotLeading  = "not_leading"  // leadership ended before the proposal reached Raft
	dropRaft        = "raft"         // Raft refused it: no leader, or a leadership transfer
	dropOverloaded  = "overloaded"   // refused: the overlay is over its bound
	dropBroken      = "log_broken"   // the log broke before the proposal reached Raft
	dropNoTransport = "no_transport" // messages to replicas that this node cannot reach
	dropMessage     = "message"      // incoming messages that no group accepted
	dropUnknown     = "unknown"      // messages to replicas whose node is unknown
	dropSnapshot    = "message"      // snapshot and removal messages that could not be sent
	dropRead        = "read_bound"   // reads refused
)

func (m *Metrics) drop(reason string, n int) { m.Dropped.WithLabelValues(reason).Add(float64(n)) }

// NewMetrics registers the metrics with r, unless r is nil.
func NewMetrics(r prometheus.Registerer) *Metrics {
	f := promauto.With(r)
	counter := func(name, help string) prometheus.Counter {
		return f.NewCounter(prometheus.CounterOpts{Namespace: "rookery", Subsystem: "shard", Name: name, Help: help})
	}
	gauge := func(name, help string) prometheus.Gauge {
		return f.NewGauge(prometheus.GaugeOpts{Namespace: "rookery", Subsystem: "shard", Name: name, Help: help})
	}
	histogram := func(name, help string, buckets []float64) prometheus.Histogram {
		return f.NewHistogram(prometheus.HistogramOpts{Namespace: "rookery", Subsystem: "shard", Name: name, Help: help, Buckets: buckets})
	}
	return &Metrics{
		SyncSeconds:       histogram("sync_seconds", "Duration of one fsync of the Raft log.", prometheus.ExponentialBuckets(50e-6, 2, 18)),
		CommitterSyncs:    counter("committer_syncs_total", "Number of Raft log fsyncs that ran outside the event loop because the disk was slow."),
		BatchGroups:       histogram("batch_groups", "Raft groups whose writes shared one fsync.", prometheus.ExponentialBuckets(1, 2, 10)),
		BatchBytes:        histogram("batch_bytes", "Bytes of log entries that shared one fsync.", prometheus.ExponentialBuckets(64, 4, 10)),
		Entries:           counter("entries_total", "Entries appended to the Raft log."),
		Proposals:         gauge("proposals_in_flight", "Raft proposals whose outcome is not known yet."),
		Leading:           gauge("leading", "Raft groups that this node leads."),
		Reads:             counter("reads_total", "Raft ReadIndex requests. One request serves all pending reads of a Raft group."),
		Checkpoints:       counter("checkpoints_total", "Checkpoints completed."),
		CheckpointErrors:  counter("checkpoint_errors_total", "Failed checkpoints. A failed checkpoint is retried."),
		CheckpointSeconds: histogram("checkpoint_seconds", "Duration of one checkpoint, which runs outside the event loop.", prometheus.ExponentialBuckets(1e-3, 2, 18)),
		Snapshots: f.NewCounterVec(prometheus.CounterOpts{Namespace: "rookery", Subsystem: "shard", Name: "snapshots_total",
			Help: "Completed snapshot transfers, by direction: sent or taken (received)."}, []string{"way"}),
		Dropped: f.NewCounterVec(prometheus.CounterOpts{Namespace: "rookery", Subsystem: "shard", Name: "dropped_total",
			Help: "Proposals, reads and messages dropped, by reason."}, []string{"reason"}),
	}
}
