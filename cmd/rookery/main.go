// Command rookery is the Rookery server, with its admin tools and a chat client.
//
//	rookery serve --data DIR --listen ADDR --admin ADDR    run a node
//	rookery init --gossip ADDR                             create a cluster, once
//	rookery chat                                           chat in this terminal
//	rookery ctl status                                     query or manage a running node
//	rookery tls init --data DIR                            certificates for a cluster
//	rookery restore --from BACKUP --data DIR               make a new cluster from a backup
//	rookery recover --from DIR --data DIR                  the same from the last surviving node
//	rookery config                                         print the configuration in force
//	rookery bench SCENARIO --self                          measure a node
//	rookery plan --users 5M                                size a deployment
//	rookery version                                        print the version
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"log"
	"log/slog"
	"os"
	"os/signal"
	"strings"
	"syscall"

	"github.com/rookery-im/rookery/apps/ctl"
	"github.com/rookery-im/rookery/apps/plan"
	"github.com/rookery-im/rookery/internal/version"
)

// streams are a command's standard input, output and error.
type streams struct {
	in       io.Reader
	out, err io.Writer
}

// command is a subcommand. It returns a usageError for wrong arguments.
type command struct {
	name, args, doc string
	run             runFunc
}

type runFunc func(ctx context.Context, args []string, std streams) error

func commands() []command {
	return []command{
		{"serve", "[flags]", "run a node (rookery serve --help lists the flags)", serve},
		{"init", "--gossip ADDR [flags]", "create a cluster that other nodes join with tokens", interruptible(initCluster)},
		{"chat", "[flags]", "chat in this terminal", func(ctx context.Context, args []string, std streams) error {
			return runChat(ctx, args, std.in, std.out, std.err)
		}},
		{"ctl", "[--admin ADDR] COMMAND", "manage a running node (rookery ctl lists the commands)", interruptible(control)},
		{"tls", "init|node --data DIR", "create the certificates that cluster nodes use", interruptible(tlsFiles)},
		{"restore", "--from BACKUP --data DIR", "create a new cluster from a backup", interruptible(restoreBackup)},
		{"recover", "--from DIR --data DIR", "create a new cluster from the last surviving node", interruptible(recoverCluster)},
		{"config", "[flags]", "print the configuration that \"rookery serve\" would use", config},
		{"bench", "SCENARIO [flags]", "benchmark a node (rookery bench lists the scenarios)", measure},
		{"plan", "[flags]", "estimate the hardware that a deployment needs", sizeDeployment},
		{"version", "", "print the version", printVersion},
	}
}

// control is `rookery ctl`.
func control(ctx context.Context, args []string, std streams) error {
	err := ctl.Run(ctx, args, std.out)
	if errors.Is(err, ctl.ErrUsage) {
		return &usageError{err}
	}
	return err
}

// sizeDeployment is `rookery plan`.
func sizeDeployment(_ context.Context, args []string, std streams) error {
	if err := plan.Run(args, std.out); err != nil {
		return &usageError{err}
	}
	return nil
}

// usage lists the commands.
func usage() string {
	var b strings.Builder
	b.WriteString("Rookery: messaging for millions, self-hosted.\n\nUsage:\n")
	call := func(c command) string { return strings.TrimSpace(c.name + " " + c.args) }
	widest := 0
	for _, c := range commands() {
		widest = max(widest, len(call(c)))
	}
	for _, c := range commands() {
		fmt.Fprintf(&b, "  rookery %-*s   %s\n", widest, call(c), c.doc)
	}
	b.WriteString("\nSee README.md for the quick start, docs/protocol.md for the protocol,\nand docs/reference/configuration.md for all settings.\n")
	return b.String()
}

func main() {
	log.SetOutput(libraryLog{os.Stderr})
	if runsNode(os.Args[1:]) {
		preferChaCha20()
	}
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM, syscall.SIGINT)
	defer stop()
	os.Exit(run(ctx, os.Args[1:], streams{os.Stdin, os.Stdout, os.Stderr}))
}

// run is main, for tests. It returns exit code 2 for wrong arguments and 1 for any
// other failure.
func run(ctx context.Context, args []string, std streams) int {
	if len(args) == 0 {
		fmt.Fprint(std.err, usage())
		return 2
	}
	name := args[0]
	switch name {
	case "help", "--help", "-h":
		fmt.Fprint(std.out, usage())
		return 0
	case "--version":
		name = "version"
	case hasherFlag:
		return exitCode(hashPasswords(std), std.err)
	}
	for _, c := range commands() {
		if c.name == name {
			return exitCode(explainPasted(c.run(ctx, args[1:], std), args), std.err)
		}
	}
	fmt.Fprintf(std.err, "rookery: there is no command %q\n\n%s", name, usage())
	return 2
}

// exitCode prints a command's error and returns its exit code.
func exitCode(err error, stderr io.Writer) int {
	code, level := 1, slog.LevelError
	switch {
	case err == nil, errors.Is(err, flag.ErrHelp):
		return 0
	case errors.Is(err, errRestart):
		code, level = exitRestart, slog.LevelInfo
	case errors.As(err, new(*usageError)):
		code = 2
	}

	if errors.As(err, new(*jsonError)) {
		jsonLogger(stderr).Log(context.Background(), level, "exiting", "err", err, "code", code)
	} else {
		fmt.Fprintln(stderr, "rookery:", err)
	}
	return code
}

// jsonError ends a node whose log is in JSON.
type jsonError struct{ error }

func (e *jsonError) Unwrap() error { return e.error }

// usageError is an error in the command line.
type usageError struct{ err error }

func (e *usageError) Error() string { return e.err.Error() }
func (e *usageError) Unwrap() error { return e.err }

func printVersion(_ context.Context, _ []string, std streams) error {
	fmt.Fprintln(std.out, "rookery", version.String())
	return nil
}
