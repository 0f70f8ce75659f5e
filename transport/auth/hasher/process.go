package hasher

import (
	"context"
	"errors"
	"io"
	"os"
	"os/exec"
)

// Self starts the running binary with the argument that makes it call Serve. It uses Linux's /proc,
// so it works after an upgrade has replaced the file.
func Self(arg string) Start {
	return func(ctx context.Context) (io.ReadWriteCloser, error) {
		cmd := exec.CommandContext(ctx, "/proc/self/exe", arg)
		cmd.Args[0], cmd.Dir = os.Args[0], "/"
		// Pass none of the node's secrets. A high GOGC keeps the memory for the next hash instead
		// of faulting it in again.
		cmd.Env = []string{"GOMAXPROCS=1", "GOGC=400"}
		in, err := cmd.StdinPipe()
		if err != nil {
			return nil, err
		}
		out, err := cmd.StdoutPipe()
		if err != nil {
			return nil, errors.Join(err, in.Close())
		}
		if err := cmd.Start(); err != nil {
			return nil, err
		}
		return process{out, in, cmd}, nil
	}
}

type process struct {
	io.Reader
	io.Writer
	cmd *exec.Cmd
}

// Close kills the child and returns its exit status.
func (p process) Close() error {
	_ = p.cmd.Process.Kill() // fails if the child has already exited
	return p.cmd.Wait()
}
