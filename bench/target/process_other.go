//go:build !linux

package target

import (
	"context"
	"errors"
	"os/exec"
	"time"
)

func dieWithUs(*exec.Cmd) {}

// Pause works only on Linux.
func (*Node) Pause(context.Context, time.Duration) error {
	return errors.New("target: a node can be paused only on Linux")
}
