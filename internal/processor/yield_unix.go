//go:build unix && !linux

package processor

import "syscall"

// Yield gives this process the lowest priority.
func Yield() error { return syscall.Setpriority(syscall.PRIO_PROCESS, 0, 19) }
