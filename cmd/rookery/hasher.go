package main

import (
	"runtime"

	"github.com/rookery-im/rookery/cmd/rookery/node"
	"github.com/rookery-im/rookery/internal/processor"
	"github.com/rookery-im/rookery/transport/auth/hasher"
)

// hasherFlag makes this program a node's child that hashes its passwords. It is no
// command: people have no use for it.
const hasherFlag = "--hash-passwords"

// hashAside gives the node such children, where the system lets them give way.
func hashAside(cfg *node.Config) (end func()) {
	if runtime.GOOS != "linux" {
		return func() {}
	}
	pool := hasher.New(cfg.PasswordWorkers, hasher.Self(hasherFlag), cfg.Log)
	cfg.Hasher = pool
	return pool.Close
}

func hashPasswords(std streams) error {
	if err := processor.Yield(); err != nil {
		return err
	}
	return hasher.Serve(std.in, std.out)
}
