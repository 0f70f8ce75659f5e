package store

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/rookery-im/rookery/internal/gauges"
)

// Metrics are the metrics of a Store.
type Metrics struct {
	OverlayBytes   prometheus.Gauge // live and frozen, as of the last Freeze or Thaw
	Rows           prometheus.Counter
	Tombstones     prometheus.Counter
	Elided         prometheus.Counter
	Checkpoints    *prometheus.CounterVec // result: done, failed, no_space
	CheckpointTime prometheus.Histogram
	SyncTime       prometheus.Histogram
	FilesSynced    prometheus.Counter
	BadgerLog      *prometheus.CounterVec // level: warning, error
	Damaged        prometheus.Counter
	TableBytes     prometheus.GaugeFunc
	CacheBytes     prometheus.Gauge
	Purging        prometheus.Gauge
	PurgeBytes     prometheus.Counter
	Compacting     prometheus.Counter

	loopGets, loopScans, workerGets, workerScans prometheus.Counter

	open *openStores
}

// NewMetrics registers the metrics of a Store.
func NewMetrics(r prometheus.Registerer) *Metrics {
	const ns, sub = "rookery", "store"
	counter := func(name, help string) prometheus.CounterOpts {
		return prometheus.CounterOpts{Namespace: ns, Subsystem: sub, Name: name, Help: help}
	}
	gauge := func(name, help string) prometheus.Gauge {
		return prometheus.NewGauge(prometheus.GaugeOpts{Namespace: ns, Subsystem: sub, Name: name, Help: help})
	}
	seconds := func(name, help string) prometheus.Histogram {
		return prometheus.NewHistogram(prometheus.HistogramOpts{Namespace: ns, Subsystem: sub, Name: name, Help: help,
			Buckets: prometheus.ExponentialBuckets(0.001, 2, 16)})
	}
	reads := prometheus.NewCounterVec(counter("reads_total", "Number of reads that missed the row cache and went to the store. Only reads by actors are counted. The 'kind' label is get or scan. The 'by' label shows which thread waited for the disk: worker, or loop (always 0)."), []string{"by", "kind"})
	m := &Metrics{
		loopGets:       reads.WithLabelValues("loop", "get"),
		loopScans:      reads.WithLabelValues("loop", "scan"),
		workerGets:     reads.WithLabelValues("worker", "get"),
		workerScans:    reads.WithLabelValues("worker", "scan"),
		CacheBytes:     gauge("cache_bytes", "Size of the row cache, which keeps rows in memory for loading hibernated actors. The row-cache setting limits this size."),
		OverlayBytes:   gauge("overlay_bytes", "Size of the in-memory changes that a checkpoint has yet to write. The value is measured at the last checkpoint step."),
		Rows:           prometheus.NewCounter(counter("rows_written_total", "Rows written by checkpoints.")),
		Tombstones:     prometheus.NewCounter(counter("tombstones_written_total", "Tombstones (deletions) written by checkpoints.")),
		Elided:         prometheus.NewCounter(counter("rows_elided_total", "Rows that were never written to the store, because they were deleted before a checkpoint.")),
		Checkpoints:    prometheus.NewCounterVec(counter("checkpoints_total", "Checkpoints by result."), []string{"result"}),
		CheckpointTime: seconds("checkpoint_seconds", "Time to write and sync one checkpoint."),
		SyncTime:       seconds("checkpoint_sync_seconds", "Time to sync every file at the end of a checkpoint."),
		FilesSynced:    prometheus.NewCounter(counter("files_synced_total", "Files synced by checkpoints.")),
		BadgerLog:      prometheus.NewCounterVec(counter("badger_messages_total", "Warnings and errors logged by Badger, the storage engine, by level."), []string{"level"}),
		Damaged:        prometheus.NewCounter(counter("damaged_total", "Rows, tables or files found to be damaged.")),
		Compacting:     prometheus.NewCounter(counter("compaction_seconds_total", "Time that compactions spent building tables, excluding pauses.")),
		Purging:        gauge("erasure_running", "Stores that are currently erasing deleted data from their tables."),
		PurgeBytes:     prometheus.NewCounter(counter("erasure_written_bytes_total", "Bytes written to erase deleted data from tables.")),
		open:           &openStores{stores: map[*Store]bool{}},
	}
	m.TableBytes = prometheus.NewGaugeFunc(prometheus.GaugeOpts(counter("table_bytes", "Size of Badger's tables.")), m.open.tableBytes)
	r.MustRegister(m.OverlayBytes, m.Rows, m.Tombstones, m.Elided, m.Checkpoints, m.CheckpointTime, m.SyncTime,
		m.FilesSynced, m.BadgerLog, m.Damaged, m.TableBytes, m.CacheBytes, m.Purging, m.PurgeBytes, m.Compacting, reads)
	return m
}

// Share returns the metrics for one of several loops, whose values add up.
func (m *Metrics) Share() *Metrics {
	own := *m
	own.OverlayBytes = gauges.Share(m.OverlayBytes)
	own.CacheBytes = gauges.Share(m.CacheBytes)
	return &own
}
