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
	// The child of a process with a Lead has its long slices, which SCHED_IDLE would leave as they are.
	if err := reschedule(func(_ int, a *unix.SchedAttr) {
		if a.Policy == unix.SCHED_BATCH {
			a.Policy, a.Runtime = unix.SCHED_NORMAL, 0
		}
	}); err != nil {
		return err
	}
	return reschedule(func(_ int, a *unix.SchedAttr) { *a = unix.SchedAttr{Size: a.Size, Policy: unix.SCHED_IDLE} })
}

// What the threads have that neither lead nor second. The collector runs on all processors
// that Go has to spare, as three or four of them.
const (
	// longSlice is several times the usual one. From Linux 6.12 on a thread that wakes need not
	// wait for the slice of one that has asked for a longer; older kernels take no notice.
	longSlice = 10 * time.Millisecond
	// nicer by so much, a thread has two fifths of the share of one that is not. No less: the links
	// to other nodes run on these, and beside busy processes they would wait for a tenth of a second.
	nicer, nicest = 4, 19
)

// Lead gives the calling goroutine its thread for good. No other thread of this process then pushes
// anybody off a processor by waking (SCHED_BATCH), and those that are not Second get less of one
// that is wanted. A policy that somebody has chosen for the process stays as it is.
func Lead() error {
	runtime.LockOSThread()
	own := unix.Gettid()
	return reschedule(func(thread int, a *unix.SchedAttr) {
		if thread != own && a.Policy == unix.SCHED_NORMAL {
			a.Policy, a.Runtime, a.Nice = unix.SCHED_BATCH, uint64(longSlice), min(a.Nice+nicer, nicest)
		}
	})
}

// Second gives the calling goroutine its thread for good, with a share as large as that of the one
// who is to Lead. It has to come first: a process may lessen a share, and not make it larger again.
func Second() error {
	runtime.LockOSThread()
	own := unix.Gettid()
	return reschedule(func(thread int, a *unix.SchedAttr) {
		if thread == own && a.Policy == unix.SCHED_NORMAL {
			a.Policy = unix.SCHED_BATCH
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
