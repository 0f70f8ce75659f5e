package node

import (
	"errors"
	"fmt"
	"math"
	"sync/atomic"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/rookery-im/rookery/cluster/media"
	"github.com/rookery-im/rookery/cluster/status"
	"github.com/rookery-im/rookery/internal/domain/overload"
	"github.com/rookery-im/rookery/internal/reread"
	"github.com/rookery-im/rookery/node/settings"
	"github.com/rookery-im/rookery/persistence/datadir"
	"github.com/rookery-im/rookery/persistence/store"
)

// diskSpace judges the free space on the disk of the data directory.
type diskSpace struct {
	cfg   *settings.Config
	dir   *datadir.Dir
	light bool           // the node has no log and no store
	media *media.Service // set by openMedia

	poller *reread.Poller
	free   atomic.Int64 // negative if it is not known
}

var errDataGone = errors.New("its data directory has been deleted or moved")

// watch looks at the disk in the background, because the status and the metrics must not wait for it.
func (d *diskSpace) watch(watcher fileWatcher) {
	look := func() error {
		free, err := store.FreeBytes(d.cfg.Data)
		if err != nil {
			free = -1 // not every system can tell, and a failing disk also fails the log
		}
		if d.free.Store(free); d.dir.Gone() {
			return errDataGone
		}
		return nil
	}
	_ = look() // for the first status; the poller has the error
	d.poller = watcher.poll(look)
}

func (d *diskSpace) problem() *status.Problem {
	switch err := d.poller.Err(); {
	case errors.Is(err, errDataGone):
		return &status.Problem{
			Kind: "disk", Cause: err.Error(),
			Next: "If it was moved, move it back. Otherwise stop the node, and replace it or restore a backup.",
		}
	case err != nil:
		return stalledDisk("the file system of its data directory is not responding")
	case d.light || d.free.Load() < 0:
		return nil
	}
	return diskProblem(d.free.Load(), d.cfg.DiskReserve, d.mediaReserve())
}

func stalledDisk(cause string) *status.Problem {
	return &status.Problem{Kind: "disk", Cause: cause, Next: "Check that disk and its mount. The node resumes automatically once the disk responds."}
}

func (d *diskSpace) level() overload.DiskLevel {
	free := d.free.Load()
	if d.light || free < 0 {
		return overload.DiskFine
	}
	return overload.DiskLevelOf(free, d.cfg.DiskReserve)
}

// mediaReserve is 0 while the node has no media files.
func (d *diskSpace) mediaReserve() int64 {
	if d.media.Report() == nil {
		return 0
	}
	return d.cfg.Media.Reserve
}

// diskProblem compares bytes, because a large disk that is 99% full may have space for months.
func diskProblem(free, reserve, mediaReserve int64) *status.Problem {
	var state string
	switch spare := free - reserve; {
	case spare < 0:
		state = "full, so checkpoints stop"
	case spare < mediaReserve:
		state = fmt.Sprintf("nearly full, so it refuses media files, which also need media-reserve (%d MiB) to stay free", mediaReserve>>20)
	case spare < reserve:
		state = "nearly full"
	default:
		return nil
	}
	cause := fmt.Sprintf("its disk is %s (%d MiB free, disk-reserve is %d MiB)", state, free>>20, reserve>>20)
	return &status.Problem{Kind: "disk", Cause: cause, Next: "Free some space or enlarge the disk, but do not delete anything in the data directory."}
}

// keepFree is the least free space at which diskProblem finds nothing.
func (d *diskSpace) keepFree() int64 {
	return d.cfg.DiskReserve + max(d.cfg.DiskReserve, d.mediaReserve())
}

// registerMetrics adds the gauges that warn of a full disk before writes fail.
func (d *diskSpace) registerMetrics(r prometheus.Registerer) {
	gauge := func(name, help string, value func() float64) {
		opts := prometheus.GaugeOpts{Namespace: "rookery", Subsystem: "disk", Name: name, Help: help}
		r.MustRegister(prometheus.NewGaugeFunc(opts, value))
	}
	gauge("reserve_bytes", "Value of the disk-reserve setting. Checkpoints stop when free space falls below this value.", func() float64 {
		return float64(d.cfg.DiskReserve)
	})
	gauge("free_bytes", "Free space on the file system of the data directory; NaN if it cannot be read.", func() float64 {
		if free := d.free.Load(); free >= 0 {
			return float64(free)
		}
		return math.NaN()
	})
}
