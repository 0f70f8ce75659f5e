//go:build !linux

package load

import (
	"errors"
	"net/netip"
	"time"

	"github.com/rookery-im/rookery/bench/load/endpoint"
)

func dial(*endpoint.Endpoint, netip.Addr) (int, error) {
	return -1, errors.New("load: Linux is required")
}

func bindSource(int, netip.Addr) error { return errors.ErrUnsupported }

func processCPU() time.Duration { return 0 }
