package media

import (
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promauto"

	"github.com/rookery-im/rookery/internal/domain/fault"
	"github.com/rookery-im/rookery/internal/domain/limits"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	"github.com/rookery-im/rookery/transport/api/rest"
)

// Slots is the node's connection limit. admission.Gate is one.
type Slots interface {
	AcquireSlot() error
	ReleaseSlot()
}

// transfers bounds the uploads and downloads in progress. They may be slow, so they do not
// count among the concurrent requests.
type transfers struct {
	slots   Slots
	metrics *Metrics

	mu                 sync.Mutex
	uploads, downloads int
	uploadsOf          map[string]int // by user
}

func (t *transfers) beginUpload(c *rest.Call) (end func(), f *nodepb.Fault) {
	user := c.Caller.User
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.uploadsOf[user] >= limits.MediaUploadsOfUser {
		return nil, fault.New(fault.RateLimited, "", "you already have %d uploads in progress", limits.MediaUploadsOfUser)
	}
	end, f = t.beginLocked(c, &t.uploads, t.metrics.uploads, func() {
		if t.uploadsOf[user]--; t.uploadsOf[user] == 0 {
			delete(t.uploadsOf, user)
		}
	})
	if f == nil {
		t.uploadsOf[user]++
	}
	return end, f
}

func (t *transfers) beginDownload(c *rest.Call) (end func(), f *nodepb.Fault) {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.beginLocked(c, &t.downloads, t.metrics.downloads, func() {})
}

// beginLocked counts one transfer. It takes two slots, for its socket and for its file.
func (t *transfers) beginLocked(c *rest.Call, count *int, gauge prometheus.Gauge, ended func()) (end func(), f *nodepb.Fault) {
	if *count >= limits.MediaTransfers {
		return nil, fault.New(fault.Unavailable, "", "the node has too many transfers in progress")
	}
	for taken := range 2 {
		if err := t.slots.AcquireSlot(); err != nil {
			for range taken {
				t.slots.ReleaseSlot()
			}
			return nil, fault.New(fault.Unavailable, "", "%v", err)
		}
	}
	*count++
	gauge.Inc()
	c.BeginWait()
	return func() {
		t.slots.ReleaseSlot()
		t.slots.ReleaseSlot()
		gauge.Dec()
		t.mu.Lock()
		defer t.mu.Unlock()
		*count--
		ended()
	}, nil
}

// Metrics count uploads and downloads.
type Metrics struct {
	uploads, downloads   prometheus.Gauge
	uploaded, downloaded prometheus.Counter
	popularity           *popularity
}

// NewMetrics makes the metrics and registers them, unless r is nil.
func NewMetrics(r prometheus.Registerer) *Metrics {
	active := promauto.With(r).NewGaugeVec(prometheus.GaugeOpts{Name: "rookery_media_transfers", Help: "Transfers in progress, by direction: upload or download."}, []string{"direction"})
	bytes := promauto.With(r).NewCounterVec(prometheus.CounterOpts{Name: "rookery_media_transferred_bytes_total", Help: "Bytes uploaded and downloaded, by direction. An upload is counted only once its file is stored."}, []string{"direction"})
	return &Metrics{
		uploads: active.WithLabelValues("upload"), downloads: active.WithLabelValues("download"),
		uploaded: bytes.WithLabelValues("upload"), downloaded: bytes.WithLabelValues("download"),
		popularity: newPopularity(r, time.Now),
	}
}
