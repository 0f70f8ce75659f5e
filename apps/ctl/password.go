package ctl

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"golang.org/x/term"

	"github.com/rookery-im/rookery/internal/domain/limits"
	"github.com/rookery-im/rookery/internal/plaintext"
)

// newPassword reads a password from --password-file, the terminal or standard input.
func (c *call) newPassword(ctx context.Context, user string) (string, error) {
	in := os.Stdin
	if c.passwordFile != "" && c.passwordFile != "-" {
		var err error
		if in, err = os.Open(c.passwordFile); err != nil {
			return "", fmt.Errorf("--password-file: %w", err)
		}
		defer in.Close()
	}
	read := func() (string, error) { return readPassword(in) }
	fd := int(in.Fd())
	if before, err := term.GetState(fd); err == nil {
		defer term.Restore(fd, before) //nolint:errcheck // turns the echo back on after an interrupt
		read = func() (string, error) { return promptPassword(fd, user) }
	}
	// A read cannot be cancelled, but the process exits once ctx has ended.
	var password string
	done := make(chan error, 1)
	go func() {
		var err error
		password, err = read()
		done <- err
	}()
	select {
	case err := <-done:
		if err == nil && password != strings.TrimRightFunc(password, unicode.IsSpace) {
			fmt.Fprintln(c.prompt, "WARNING: the password ends with white space, which counts as part of it.")
		}
		return password, err
	case <-ctx.Done():
		return "", ctx.Err()
	case <-time.After(inputTimeout):
		return "", fmt.Errorf("no password was given within %v", inputTimeout)
	}
}

func promptPassword(fd int, user string) (string, error) {
	var typed [2]string
	for i, prompt := range [...]string{"New password of " + user, "Once more"} {
		fmt.Fprint(os.Stderr, prompt+": ")
		line, err := term.ReadPassword(fd)
		fmt.Fprintln(os.Stderr)
		if err != nil {
			return "", fmt.Errorf("read the password: %w", err)
		}
		typed[i] = string(line)
	}
	if typed[0] != typed[1] {
		return "", errors.New("the two passwords differ; nothing was changed")
	}
	return typed[0], checkPassword(typed[0])
}

// readPassword reads one line, without the byte order mark and line ending of an editor.
func readPassword(in io.Reader) (string, error) {
	data, err := io.ReadAll(io.LimitReader(in, 4*limits.PasswordMax))
	if err == nil {
		data, err = plaintext.Decode(data)
	}
	if err != nil {
		return "", fmt.Errorf("read the password: %w", err)
	}
	password := strings.TrimRight(string(data), "\r\n")
	return password, checkPassword(password)
}

func checkPassword(password string) error {
	switch {
	case !utf8.ValidString(password) || strings.ContainsRune(password, 0):
		return errors.New("the password is not UTF-8 text")
	case strings.ContainsAny(password, "\r\n"):
		return errors.New("the password must be one line")
	case len(password) < limits.PasswordMin || len(password) > limits.PasswordMax:
		return fmt.Errorf("the password must be %d to %d bytes", limits.PasswordMin, limits.PasswordMax)
	}
	return nil
}
