//go:build unix

// Command bench does with the Go SDK what player.py does with the Python SDK. compare.py runs both.
package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/rookery-im/rookery/client"
)

var text = strings.Repeat("x", 100)

func main() {
	if err := play(context.Background(), os.Args[1:]); err != nil {
		fmt.Fprintln(os.Stderr, "bench:", err)
		os.Exit(1)
	}
}

func play(ctx context.Context, args []string) (err error) {
	if len(args) != 6 {
		return errors.New("want the arguments URL USER PEER MODE WARM_UP COUNT")
	}
	cfg := client.Config{URL: args[0], User: args[1], Password: "correct horse", Store: client.NewMemoryStore(), Encrypt: args[3] == "encrypted"}
	if err := client.Register(ctx, cfg, ""); err != nil {
		return err
	}
	if cfg.Store, err = client.OpenFileStore(cfg.User); err != nil {
		return err
	}
	c, err := client.Open(ctx, cfg)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, c.Close()) }()
	if cfg.Encrypt {
		if _, err := c.EncryptionStatus(ctx); err != nil {
			return err
		}
	}
	fmt.Fprintln(os.Stdout, "ready")
	if peer := args[2]; peer != "" {
		if _, err := c.Send(ctx, client.Text(peer, text)); err != nil {
			return err
		}
	}
	var used [2]time.Duration // after the warm-up, and at the end
	for i, arg := range args[4:] {
		var usage syscall.Rusage
		count, err := strconv.Atoi(arg)
		if err := errors.Join(err, answer(ctx, c, count, cfg.Encrypt), syscall.Getrusage(syscall.RUSAGE_SELF, &usage)); err != nil {
			return err
		}
		used[i] = time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
	}
	fmt.Fprintln(os.Stdout, (used[1] - used[0]).Seconds())
	return nil
}

func answer(ctx context.Context, c *client.Client, count int, encrypted bool) error {
	for count > 0 {
		event, err := c.Next(ctx)
		if err != nil {
			return err
		}
		if m, ok := event.(*client.Message); ok {
			sent, err := c.Send(ctx, client.Text(m.From.User, text))
			if err != nil {
				return err
			}
			if string(m.Payload) != text || sent.Encrypted != encrypted {
				return errors.New("a message has the wrong text or protection")
			}
			count--
		}
	}
	return nil
}
