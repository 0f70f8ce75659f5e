package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"slices"

	"github.com/rookery-im/rookery/node"
	"github.com/rookery-im/rookery/node/settings"
)

const initHelp = `Create a new cluster and exit. Other nodes can then join the cluster with tokens.

Run this command once, on the first machine. Use the same operating system user
and the same settings as for "rookery serve". The --gossip setting is required.

Do not run this command automatically when the service starts. If the node ever
lost its data directory, the command would create a second cluster.

Usage:
  rookery init [flags]

Example:
  rookery init --gossip 10.0.0.1:7946
  rookery serve --gossip 10.0.0.1:7946
`

// initCluster runs a node with init-cluster until its cluster exists.
func initCluster(ctx context.Context, args []string, std streams) error {
	e, err := settings.Load(args, os.Environ())
	if errors.Is(err, flag.ErrHelp) {
		settings.WriteHelp(std.out, initHelp)
		return nil
	}
	if err == nil && e.Config.Node.Place.Init != "" {
		return &usageError{errors.New("replace init-cluster with gossip in the settings: with init-cluster, a node that has lost its data directory can create a second cluster")}
	}
	// The settings are valid only with init-cluster, whose address gossip overrides.
	if e, err = settings.Load(slices.Concat([]string{"--init-cluster=127.0.0.1"}, args), os.Environ()); err != nil {
		return &usageError{err}
	}
	cfg, defaults := nodeConfig(e), node.DefaultConfig()
	if cfg.Place.Gossip == "" {
		return &usageError{errors.New("set gossip to this machine's address, such as 10.0.0.1:7946")}
	}
	cfg.Log = logger(std.err, e.Config)
	// It takes no clients, and may lack the service's right to low ports.
	cfg.Listen, cfg.ACME, cfg.Backup = "127.0.0.1:0", defaults.ACME, defaults.Backup
	keepPrivate()
	n, err := startNode(ctx, cfg)
	if err != nil {
		return err
	}
	select {
	case <-n.Done():
		return n.Err()
	case <-ctx.Done():
	case <-n.Joined():
	}
	if err := errors.Join(ctx.Err(), n.Drain()); err != nil {
		return err
	}
	fmt.Fprintf(std.out, "The cluster is in %s. Start `rookery serve` with the same settings.\nThen, to add nodes, run `rookery ctl join-token`.\n", cfg.Data)
	return nil
}
