package target

import (
	"context"
	"os/exec"
	"syscall"
	"time"
)

// dieWithUs makes the child exit when this process does. The kernel watches the thread that started
// the child, and Go only ends threads that a goroutine has locked.
func dieWithUs(cmd *exec.Cmd) {
	// A group of its own: a Ctrl-C at the terminal is for the bench, which then
	// saves its figures before it ends the node.
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true, Pdeathsig: syscall.SIGKILL}
}

// Pause takes the CPU from our own node for a while.
func (n *Node) Pause(ctx context.Context, d time.Duration) error {
	if n.own == nil {
		return errNotOwn
	}
	if err := n.own.process.Process.Signal(syscall.SIGSTOP); err != nil {
		return err
	}
	select {
	case <-ctx.Done():
	case <-time.After(d):
	}
	return n.own.process.Process.Signal(syscall.SIGCONT)
}
