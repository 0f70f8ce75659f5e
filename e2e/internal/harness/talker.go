//go:build linux

package harness

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// Talker is one device, run by the program in testdata/talker.
type Talker struct {
	T                    *testing.T
	s                    *Server
	User, store, Program string
	cmd                  *exec.Cmd
	input                io.WriteCloser
	results, Messages    chan string
}

// NewTalker starts program as a device of the user. The program is a path returned by Release.Program or CurrentProgram.
func NewTalker(t *testing.T, s *Server, user, program string) *Talker {
	t.Helper()
	d := &Talker{
		T: t, s: s, User: user, store: filepath.Join(t.TempDir(), "store"), Program: program,
		results: make(chan string, 1), Messages: make(chan string, 100),
	}
	d.Start()
	return d
}

// check fails the test if err is not nil.
func (d *Talker) check(err error) {
	d.T.Helper()
	if err != nil {
		d.T.Fatalf("%s: %v", d.User, err)
	}
}

// Start starts the program, and waits until its keys are published.
func (d *Talker) Start() {
	d.T.Helper()
	d.Launch()
	d.Do("publish")
}

// Launch is Start without waiting until the keys are published.
func (d *Talker) Launch() {
	d.T.Helper()
	d.cmd = exec.CommandContext(d.T.Context(), d.Program, d.s.URL(""), d.User, "correct horse", d.store)
	output, writer := io.Pipe()
	input, err := d.cmd.StdinPipe()
	d.input, d.cmd.Stdout, d.cmd.Stderr = input, writer, os.Stderr
	d.check(errors.Join(err, d.cmd.Start()))
	cmd, read := d.cmd, make(chan struct{})
	go func() {
		defer close(read)
		for lines := bufio.NewScanner(output); lines.Scan(); {
			if result, ok := strings.CutPrefix(lines.Text(), "done "); ok {
				d.results <- result
			} else {
				d.Messages <- lines.Text()
			}
		}
	}()
	d.T.Cleanup(func() { _ = cmd.Wait(); writer.Close(); <-read })
}

// Stop closes the program's input, and waits until it exits.
func (d *Talker) Stop() {
	d.T.Helper()
	late := time.AfterFunc(WaitTimeout, func() { _ = d.cmd.Process.Kill() })
	defer late.Stop()
	d.check(errors.Join(d.input.Close(), d.cmd.Wait()))
}

// Restart stops the program, and starts it on the same store.
func (d *Talker) Restart() {
	d.T.Helper()
	d.Stop()
	d.Start()
}

// Update starts another program on the same store.
func (d *Talker) Update(program string) {
	d.T.Helper()
	d.Program = program
	d.Restart()
}

// BackUp copies the store, and returns the function that puts the copy back.
func (d *Talker) BackUp() (restore func()) {
	d.T.Helper()
	d.Stop()
	data, err := os.ReadFile(d.store)
	d.check(err)
	d.Start()
	return func() {
		d.T.Helper()
		d.Stop()
		d.check(os.WriteFile(d.store, data, 0o600))
		d.Start()
	}
}

// Await returns the next line of a channel, or fails the test after a timeout.
func (d *Talker) Await(lines chan string, what string) string {
	d.T.Helper()
	select {
	case line := <-lines:
		return line
	case <-time.After(2 * WaitTimeout):
		d.T.Fatalf("%s timed out waiting for %s", d.User, what)
		return ""
	}
}

// Do gives the program a command, and returns the result.
func (d *Talker) Do(words ...string) string {
	d.T.Helper()
	_, err := fmt.Fprintln(d.input, strings.Join(words, " "))
	d.check(err)
	return d.Await(d.results, fmt.Sprint(words))
}

// Reads requires that the next readable message has this text. A placeholder for an undecryptable message may come
// first, until the message is repaired.
func (d *Talker) Reads(text string) {
	d.T.Helper()
	line := d.Await(d.Messages, text)
	for line == "got unreadable " {
		line = d.Await(d.Messages, text)
	}
	if line != "got encrypted "+text {
		d.T.Fatalf("%s %s, want encrypted %s", d.User, line, text)
	}
}

// Tells sends a text to a user or a group, and waits until the readers have it.
func (d *Talker) Tells(to, text string, readers ...*Talker) {
	d.T.Helper()
	d.Do("say", to, text)
	for _, reader := range readers {
		reader.Reads(text)
	}
}

// ReadsInAnyOrder requires that the next messages have these texts, in any order. Use it for messages of different
// conversations.
func (d *Talker) ReadsInAnyOrder(texts ...string) {
	d.T.Helper()
	missing := map[string]bool{}
	for _, text := range texts {
		missing["got encrypted "+text] = true
	}
	for len(missing) > 0 {
		line := d.Await(d.Messages, fmt.Sprint(missing))
		if !missing[line] {
			d.T.Fatalf("%s %s, want one of %v", d.User, line, missing)
		}
		delete(missing, line)
	}
}
