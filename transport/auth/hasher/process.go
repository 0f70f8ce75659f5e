package hasher

import (
	"context"
	"errors"
	"io"
	"os"
	"os/exec"
)

// Self starts this very program, though an upgrade may have replaced its file, with
// the argument that makes it call Serve. It needs Linux's /proc.
func Self(arg string) Start {
	return func(ctx context.Context) (io.ReadWriteCloser, error) {
		cmd := exec.CommandContext(ctx, "/proc/self/exe", arg)
		cmd.Args[0], cmd.Dir = os.Args[0], "/"
		// None of the node's secrets; and its garbage is kept for the next hash, not given
		// back to the system and faulted in again.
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

// Close says how it ended.
func (p process) Close() error {
	_ = p.cmd.Process.Kill() // fails where it has ended
	return p.cmd.Wait()
}
