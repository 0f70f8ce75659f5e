//go:build unix && !linux

package processor

import "syscall"

// Yield has this process run where no other wants to, as far as the system has that.
func Yield() error { return syscall.Setpriority(syscall.PRIO_PROCESS, 0, 19) }
