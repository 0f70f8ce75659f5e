package processor

import (
	"errors"
	"fmt"
	"os"
	"runtime"
	"strconv"
	"time"

	"golang.org/x/sys/unix"
)

// Yield has every thread of this process run where no other wants to, from now on: by
// SCHED_IDLE of sched(7) whoever else wants the processor has it at once. A thread that is
// only nice keeps it until its slice is over, which is milliseconds.
func Yield() error {
	return reschedule(func(_ int, a *unix.SchedAttr) { *a = unix.SchedAttr{Size: a.Size, Policy: unix.SCHED_IDLE} })
}

// longSlice is several times the usual one. From Linux 6.12 on a thread that wakes need not wait
// for the slice of one that has asked for a longer; older kernels take no notice. The collector
// runs on all processors that Go has to spare, and whoever woke meanwhile waited for a tick or two.
const longSlice = 10 * time.Millisecond

// Lead gives the calling goroutine its thread for good, and has no other thread of this process
// push anybody off a processor by waking (SCHED_BATCH), or keep it from who wakes, of whatever
// process (longSlice). Their shares stay the same, and so does a policy that somebody has chosen
// for the process.
func Lead() error {
	runtime.LockOSThread()
	own := unix.Gettid()
	return reschedule(func(thread int, a *unix.SchedAttr) {
		if thread != own && a.Policy == unix.SCHED_NORMAL {
			a.Policy, a.Runtime = unix.SCHED_BATCH, uint64(longSlice)
		}
	})
}

// reschedule the threads whose policy is changed. To the kernel each has one of its own. Those that
// come later have that of the thread which makes them, so it goes on until it meets none to change.
func reschedule(change func(thread int, a *unix.SchedAttr)) error {
	for changed := true; changed; {
		changed = false
		tasks, err := os.ReadDir("/proc/self/task")
		if err != nil {
			return fmt.Errorf("processor: threads: %w", err)
		}
		for _, task := range tasks {
			id, err := strconv.Atoi(task.Name())
			if err != nil {
				return fmt.Errorf("processor: thread: %w", err)
			}
			a, err := unix.SchedGetAttr(id, 0)
			if err == nil {
				was := a.Policy
				if change(id, a); a.Policy != was {
					err, changed = unix.SchedSetAttr(id, a, 0), true
				}
			}
			if err != nil && !errors.Is(err, unix.ESRCH) { // it ended meanwhile
				return fmt.Errorf("processor: set a thread's policy: %w", err)
			}
		}
	}
	return nil
}
