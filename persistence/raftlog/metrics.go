package raftlog

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/rookery-im/rookery/internal/gauges"
)

// Metrics counts what the log does.
type Metrics struct {
	syncSeconds   prometheus.Histogram
	appends       prometheus.Counter
	appendedBytes prometheus.Counter
	segments      prometheus.Gauge
	tailBytes     prometheus.Gauge
	diskReads     prometheus.Counter
	broken        prometheus.Gauge
	repairs       prometheus.Counter
}

// NewMetrics makes the collectors and registers them, unless r is nil.
func NewMetrics(r prometheus.Registerer) *Metrics {
	const space, sub = "rookery", "raftlog"
	counter := func(name, help string) prometheus.Counter {
		return prometheus.NewCounter(prometheus.CounterOpts{Namespace: space, Subsystem: sub, Name: name, Help: help})
	}
	gauge := func(name, help string) prometheus.Gauge {
		return prometheus.NewGauge(prometheus.GaugeOpts{Namespace: space, Subsystem: sub, Name: name, Help: help})
	}
	m := &Metrics{
		syncSeconds: prometheus.NewHistogram(prometheus.HistogramOpts{
			Namespace: space, Subsystem: sub, Name: "sync_seconds",
			Help:    "Duration of one fsync of the Raft log.",
			Buckets: prometheus.ExponentialBuckets(0.00005, 2, 16),
		}),
		appends:       counter("appends_total", "Writes to the Raft log, one per round of the event loop."),
		appendedBytes: counter("appended_bytes_total", "Bytes written to the Raft log."),
		segments:      gauge("segments", "Segment files of the Raft log."),
		tailBytes:     gauge("tail_bytes", "Memory used to cache the newest log entries."),
		diskReads:     counter("disk_reads_total", "Records read from disk because they were not cached."),
		broken:        gauges.Flag(gauge("broken", "1 after a failed write or sync, until the log is repaired. A broken log accepts no writes.")),
		repairs:       counter("repairs_total", "Successful repairs of a broken log."),
	}
	if r != nil {
		r.MustRegister(m.syncSeconds, m.appends, m.appendedBytes, m.segments, m.tailBytes, m.diskReads, m.broken, m.repairs)
	}
	return m
}

// Share returns the metrics for one of several loops, whose values add up.
func (m *Metrics) Share() *Metrics {
	own := *m
	own.segments = gauges.Share(m.segments)
	own.tailBytes = gauges.Share(m.tailBytes)
	own.broken = gauges.Share(m.broken)
	return &own
}
