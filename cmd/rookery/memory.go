package main

import (
	"errors"
	"log/slog"
	"math"
	"os"
	"runtime/debug"

	"github.com/KimMachineGun/automemlimit/memlimit"

	"github.com/rookery-im/rookery/node/settings"
)

// heapPercent is the Go runtime's share of the node's memory. The rest is for the sockets'
// buffers, the store's mapped files and the process that hashes passwords.
const heapPercent = 80

// followMemoryLimit fits Go's memory limit and the defaults of the node's settings to the available memory. That is the
// cgroup's limit or the machine's memory, whichever is lower.
func followMemoryLimit(e *settings.Effective, ofCgroup, ofMachine memlimit.Provider, log *slog.Logger) {
	limit := int64(math.MaxInt64)
	for _, read := range []memlimit.Provider{ofCgroup, ofMachine} {
		switch bytes, err := read(); {
		case err == nil:
			limit = int64(min(bytes, uint64(limit)))
		case errors.Is(err, memlimit.ErrNoLimit), errors.Is(err, memlimit.ErrNoCgroup), errors.Is(err, memlimit.ErrCgroupsNotSupported):
		default:
			log.Info("cannot read the container's memory limit; if there is one, set GOMEMLIMIT", "err", err)
		}
	}
	if limit == math.MaxInt64 {
		return
	}

	e.FitMemory(limit)
	if os.Getenv("GOMEMLIMIT") == "" {
		debug.SetMemoryLimit(limit / 100 * heapPercent)
	}
}
