package processor

import (
	"errors"
	"fmt"
	"os"
	"strconv"

	"golang.org/x/sys/unix"
)

// Yield permanently moves every thread of this process to SCHED_IDLE (see sched(7)),
// so that any other process preempts it at once. A niced thread would instead keep
// the CPU for the rest of its time slice, which lasts milliseconds.
func Yield() error {
	// The policy is per thread, and a new thread inherits its creator's. Repeat
	// until a pass finds nothing to change.
	for changed := true; changed; {
		changed = false
		tasks, err := os.ReadDir("/proc/self/task")
		if err != nil {
			return fmt.Errorf("processor: list threads: %w", err)
		}
		for _, task := range tasks {
			id, err := strconv.Atoi(task.Name())
			if err != nil {
				return fmt.Errorf("processor: list threads: %w", err)
			}
			a, err := unix.SchedGetAttr(id, 0)
			if err == nil && a.Policy != unix.SCHED_IDLE {
				err, changed = unix.SchedSetAttr(id, &unix.SchedAttr{Size: a.Size, Policy: unix.SCHED_IDLE}, 0), true
			}
			if err != nil && !errors.Is(err, unix.ESRCH) { // ESRCH: the thread has exited
				return fmt.Errorf("processor: set scheduling policy: %w", err)
			}
		}
	}
	return nil
}
