package main

import (
	"runtime"

	"github.com/rookery-im/rookery/internal/processor"
	"github.com/rookery-im/rookery/node"
	"github.com/rookery-im/rookery/transport/auth/hasher"
)

// hasherFlag runs this binary as a node's password-hashing child. It is internal and not listed in
// the help.
const hasherFlag = "--hash-passwords"

// offloadHashing gives the node such children on Linux, which has SCHED_IDLE.
func offloadHashing(cfg *node.Config) (end func()) {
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
