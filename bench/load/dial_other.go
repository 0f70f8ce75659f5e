//go:build !linux

package load

import (
	"errors"
	"time"

	"github.com/rookery-im/rookery/bench/load/endpoint"
)

func dial(*endpoint.Endpoint, [4]byte) (int, error) {
	return -1, errors.New("load: Linux is required")
}

func processCPU() time.Duration { return 0 }
