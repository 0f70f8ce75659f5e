//go:build e2e

package e2e

import (
	"os"
	"os/exec"
	"os/signal"
	"strings"
	"syscall"
	"testing"
)

// A node outlives the reader of its log, and still shuts down in order.
func TestClosedLogPipe(t *testing.T) {
	t.Parallel()
	r, w, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	defer w.Close()
	r.Close()
	s := newServer(t, "--shards", "1")
	s.begin = func(cmd *exec.Cmd) error {
		cmd.Stdout, cmd.Stderr = w, w
		return cmd.Start()
	}
	s.restart()
	if s.stop(); !s.process.ProcessState.Success() {
		t.Errorf("the node ended with %v", s.process.ProcessState)
	}
}

// SIGUSR1 and SIGUSR2 do nothing, and SIGHUP drains the node.
func TestSignals(t *testing.T) {
	t.Parallel()
	if signal.Ignored(syscall.SIGHUP) {
		t.Skip("the node would inherit that SIGHUP is ignored")
	}
	s := startServer(t, "--shards", "1")
	for _, sig := range []syscall.Signal{syscall.SIGUSR1, syscall.SIGUSR2, syscall.SIGPIPE, syscall.SIGHUP} {
		s.waitReady()
		if err := s.process.Process.Signal(sig); err != nil {
			t.Fatal(err)
		}
	}
	eventually(t, "the node ends", func() error {
		if s.alive() {
			return os.ErrExist
		}
		return nil
	})
	if !s.process.ProcessState.Success() || !strings.Contains(s.logged(), "shutting down") {
		t.Errorf("the node ended with %v", s.process.ProcessState)
	}
}
