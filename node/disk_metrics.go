package node

import (
	"math"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/rookery-im/rookery/persistence/store"
)

// registerDiskMetrics adds the gauges that warn of a full disk before writes fail.
func (n *Node) registerDiskMetrics() {
	gauge := func(name, help string, value func() float64) {
		n.registry.MustRegister(prometheus.NewGaugeFunc(prometheus.GaugeOpts{Namespace: "rookery", Subsystem: "disk", Name: name, Help: help}, value))
	}
	gauge("reserve_bytes", "The setting disk-reserve: with less free space, checkpoints stop.", func() float64 { return float64(n.cfg.DiskReserve) })
	gauge("free_bytes", "Free space on the file system of the data directory; NaN if it cannot be read.", func() float64 {
		free, err := store.FreeBytes(n.cfg.Data)
		if err != nil {
			return math.NaN()
		}
		return float64(free)
	})
}
