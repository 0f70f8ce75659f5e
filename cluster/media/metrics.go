package media

import (
	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promauto"

	controlpb "github.com/rookery-im/rookery/proto/rookery/control/v1"
)

// The causes of a repair.
const (
	repairMissing = "missing"
	repairDamaged = "damaged"
	repairUnused  = "unused"
)

func newRepairCounter(r prometheus.Registerer) *prometheus.CounterVec {
	counter := promauto.With(r).NewCounterVec(prometheus.CounterOpts{
		Name: "rookery_media_repairs_total", Help: "Media files that this node fetched (its own copy was missing or damaged) or deleted (the file was unused).",
	}, []string{"cause"})
	for _, cause := range []string{repairMissing, repairDamaged, repairUnused} {
		counter.WithLabelValues(cause)
	}
	return counter
}

func registerGauges(r prometheus.Registerer, report func() *controlpb.MediaReport) {
	gauge := func(name, help string, value func(*controlpb.MediaReport) uint64) {
		promauto.With(r).NewGaugeFunc(prometheus.GaugeOpts{Name: "rookery_media_" + name, Help: help}, func() float64 { return float64(value(report())) })
	}
	gauge("files", "Media files on this node.", (*controlpb.MediaReport).GetFiles)
	gauge("bytes", "Size of the media files on this node, excluding unfinished uploads.", (*controlpb.MediaReport).GetBytes)
	gauge("missing_files", "Media files that this node should store, but could not fetch during its last repair sweep.", (*controlpb.MediaReport).GetMissing)
	gauge("under_replicated_files", "Media files on this node that were missing from another replica during the last repair sweep.", (*controlpb.MediaReport).GetUnderReplicated)
}
