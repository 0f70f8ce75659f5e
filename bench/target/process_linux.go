package target

import (
	"os/exec"
	"syscall"
)

// dieWithUs makes the child exit when this process does. The kernel watches the thread that started
// the child, and Go only ends threads that a goroutine has locked.
func dieWithUs(cmd *exec.Cmd) {
	// A group of its own: a Ctrl-C at the terminal is for the bench, which then
	// ends the node in order.
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true, Pdeathsig: syscall.SIGKILL}
}
