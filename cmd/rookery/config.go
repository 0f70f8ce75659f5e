package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"slices"

	"github.com/rookery-im/rookery/node/settings"
)

const configHelp = `Check the configuration and print it as YAML, with the source of each value.
It takes the flags of rookery serve and starts nothing.

Usage:
  rookery config [flags]
`

// config prints the configuration that serve would run with.
func config(_ context.Context, args []string, std streams) error {
	defaults := settings.Switch{Name: "defaults", Doc: "Print a starter file with every setting at its default, commented out."}
	environ := os.Environ()
	if slices.Contains(args, "--"+defaults.Name) {
		environ = nil // the environment must not affect the defaults
	}
	e, err := settings.Load(args, environ, defaults)
	if errors.Is(err, flag.ErrHelp) {
		settings.WriteHelp(std.out, configHelp, defaults)
		return nil
	}
	if err != nil {
		return &usageError{err}
	}
	for _, warning := range e.Warnings {
		fmt.Fprintln(std.err, "rookery: warning:", warning)
	}
	text, err := e.YAML()
	if e.Switch(defaults.Name) {
		text, err = settings.Template()
	}
	if err != nil {
		return err
	}
	_, err = io.WriteString(std.out, text)
	return err
}
