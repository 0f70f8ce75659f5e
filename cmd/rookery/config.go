package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"

	"github.com/rookery-im/rookery/node/settings"
)

const configHelp = `Check the configuration and print it as YAML, with the source of each value.
This command accepts the same flags as rookery serve, but does not start a node.
If a running node is using the data directory, that node performs the check.
The running node also tests any addresses and external services that have changed.

Usage:
  rookery config [flags]
`

// config prints the configuration that serve would run with.
func config(ctx context.Context, args []string, std streams) error {
	defaults := settings.Switch{Name: "defaults", Doc: "Print a configuration file template, with every setting commented out and at its default."}
	secrets := settings.Switch{Name: "show-secrets", Doc: "Print complete URLs, including any secrets, even if the output is a terminal."}
	reload := settings.Switch{Name: "reload", Doc: "Check whether a reload (SIGHUP) would succeed. The check fails if no running node is using the data directory, or if that node would refuse these settings."}
	environ := os.Environ()
	if slices.Contains(args, "--"+defaults.Name) {
		environ = nil // the environment must not affect the defaults
	}
	if slices.Contains(args, "--"+reload.Name) {
		args = slices.Concat(args, flagsOfService())
	}
	e, err := unlessInterrupted(ctx, 0, func() (*settings.Effective, error) {
		e, err := settings.LoadPartly(args, environ, defaults, secrets, reload)
		if e != nil && !e.Switch(defaults.Name) {
			err = e.Check(e.Switch(reload.Name))
		}
		return e, err
	})
	if errors.Is(err, flag.ErrHelp) {
		settings.WriteHelp(std.out, configHelp, defaults, secrets, reload)
		return nil
	}
	if err != nil {
		return &usageError{err}
	}
	for _, warning := range e.Warnings {
		fmt.Fprintln(std.err, "rookery: warning:", warning)
	}
	render := e.RedactedYAML
	switch {
	case e.Switch(defaults.Name):
		render = settings.Template
	case e.Switch(secrets.Name):
		render = e.YAML
	case isRedirected(std.out) && e.HasSecrets(): // scripts make a node's file in this way
		fmt.Fprintln(std.err, "rookery: warning: the output contains complete URLs, including any secrets")
		render = e.YAML
	}
	text, err := render()
	if err != nil {
		return err
	}
	_, err = io.WriteString(std.out, text)
	return err
}

// flagsOfService returns the flags of the node that systemd is about to reload. They may name its data directory.
func flagsOfService() []string {
	text, _ := os.ReadFile("/proc/" + os.Getenv("MAINPID") + "/cmdline") // without systemd, no such node is known
	if args := strings.Split(strings.TrimSuffix(string(text), "\x00"), "\x00"); len(args) > 1 && args[1] == "serve" {
		return args[2:]
	}
	return nil
}

// isRedirected reports whether the output goes to a file or to another program.
func isRedirected(w io.Writer) bool {
	f, ok := w.(*os.File)
	if !ok {
		return false
	}
	info, err := f.Stat()
	return err == nil && info.Mode()&os.ModeCharDevice == 0
}
