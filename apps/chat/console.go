package chat

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"

	"golang.org/x/term"
)

// console is the user's terminal, or the pipes that replace it.
type console struct {
	in     *bufio.Reader
	file   *os.File // of in, where that is a terminal; otherwise nil
	out    io.Writer
	stderr io.Writer // for prompts and errors
}

func newConsole(in io.Reader, out, stderr io.Writer) *console {
	c := &console{in: bufio.NewReader(in), out: out, stderr: stderr}
	if f, ok := in.(*os.File); ok && term.IsTerminal(int(f.Fd())) {
		c.file = f
	}
	return c
}

// interactive reports whether the input is a terminal.
func (c *console) interactive() bool { return c.file != nil }

// screen reports whether both input and output are terminals.
func (c *console) screen() bool {
	f, ok := c.out.(*os.File)
	return c.file != nil && ok && term.IsTerminal(int(f.Fd()))
}

// line reads a line, or returns when ctx ends. The read cannot be cancelled, but the
// process is exiting by then.
func (c *console) line(ctx context.Context) (string, error) {
	return await(ctx, func() (string, error) {
		s, err := c.in.ReadString('\n')
		if errors.Is(err, io.EOF) && s != "" {
			err = nil
		}
		return strings.TrimRight(s, "\r\n"), err
	})
}

// ask prompts for a line. An empty answer means the offered default.
func (c *console) ask(ctx context.Context, question, offered string) (string, error) {
	if offered != "" {
		question += " [" + offered + "]"
	}
	fmt.Fprint(c.stderr, question+": ")
	s, err := c.line(ctx)
	if err != nil {
		return "", fmt.Errorf("no answer to %q: %w", question, err)
	}
	if s = strings.TrimSpace(s); s == "" {
		s = offered
	}
	return s, nil
}

// yes asks a yes/no question. An empty answer means the offered default.
func (c *console) yes(ctx context.Context, question string, offered bool) (bool, error) {
	choices := " [y/N]"
	if offered {
		choices = " [Y/n]"
	}
	s, err := c.ask(ctx, question+choices, "")
	return s == "" && offered || strings.EqualFold(s, "y") || strings.EqualFold(s, "yes"), err
}

// secret asks without an echo.
func (c *console) secret(ctx context.Context, question string) (string, error) {
	fd := int(c.file.Fd())
	before, err := term.GetState(fd)
	if err != nil {
		return "", fmt.Errorf("ask for a password: %w", err)
	}
	fmt.Fprint(c.stderr, question+": ")
	s, err := await(ctx, func() (string, error) {
		b, err := term.ReadPassword(fd)
		return string(b), err
	})
	fmt.Fprintln(c.stderr)
	if err != nil {
		// If ctx ended, the read is still running, so turn echo back on here.
		return "", errors.Join(fmt.Errorf("no password: %w", err), term.Restore(fd, before))
	}
	return s, nil
}

// await waits for f or for the end of ctx.
func await(ctx context.Context, f func() (string, error)) (string, error) {
	type answer struct {
		s   string
		err error
	}
	answers := make(chan answer, 1)
	go func() {
		s, err := f()
		answers <- answer{s, err}
	}()
	select {
	case a := <-answers:
		return a.s, a.err
	case <-ctx.Done():
		return "", ctx.Err()
	}
}
