//go:build !linux

package load

import (
	"errors"
	"time"
)

func dial(string, [4]byte) (int, error) {
	return -1, errors.New("load: Linux is required")
}

func processCPU() time.Duration { return 0 }
