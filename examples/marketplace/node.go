package main

import (
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"
)

// node is a Rookery node with temporary data. In production it is a service of its own.
type node struct {
	binary, address, dir string
	process              *os.Process
	ended                chan struct{}
}

// start starts the node, and makes an API key.
func (n *node) start(ctx context.Context, webhook string, secret []byte) (api rookery, err error) {
	if n.dir, err = os.MkdirTemp("", "shop"); err != nil {
		return api, err
	}
	if n.binary == "" {
		fmt.Println("Building Rookery, which takes a minute or two the first time.")
		n.binary = filepath.Join(n.dir, "rookery.exe")
		if out, err := exec.CommandContext(ctx, "go", "build", "-o", n.binary, "github.com/rookery-im/rookery/cmd/rookery").CombinedOutput(); err != nil {
			return api, fmt.Errorf("build Rookery: %w\n%s", err, out)
		}
	}
	admin, secretFile := filepath.Join(n.dir, "admin.sock"), filepath.Join(n.dir, "secret")
	if err := os.WriteFile(secretFile, []byte("whsec_"+base64.StdEncoding.EncodeToString(secret)), 0o600); err != nil {
		return api, err
	}
	serve := exec.Command(n.binary, "serve", "--data", filepath.Join(n.dir, "data"), "--listen", n.address, "--admin", admin,
		"--shards", "4", "--log-level", "error", "--history", "forever", "--registration", "closed",
		"--users-cannot", "start-chats,create-groups,look-up",
		"--webhook-url", webhook, "--webhook-secret-file", secretFile, "--webhook-events", "message.accepted", "--webhook-users", bot)
	serve.Stderr = os.Stderr
	if err := serve.Start(); err != nil {
		return api, err
	}
	n.process, n.ended = serve.Process, make(chan struct{})
	go func() {
		_ = serve.Wait() // it has printed its error
		close(n.ended)
	}()
	for ctx.Err() == nil {
		if key, err := exec.CommandContext(ctx, n.binary, "ctl", "api-key", "create", "--admin", admin, "shop").Output(); err == nil {
			return rookery{"http://" + n.address, strings.TrimSpace(string(key))}, nil
		}
		select {
		case <-n.ended:
			return api, errors.New("the node has stopped; if its address is taken, choose another with -node")
		case <-time.After(100 * time.Millisecond):
		}
	}
	return api, ctx.Err()
}

func (n *node) stop() error {
	if n.process != nil {
		_ = n.process.Kill() // it may have ended already
		<-n.ended
	}
	return os.RemoveAll(n.dir)
}
