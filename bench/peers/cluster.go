package main

import (
	"context"
	"errors"

	"github.com/rookery-im/rookery/bench/machine"
)

// cluster is the servers of a run: one, or several that replicate.
type cluster []*server

// startCluster starts servers of a peer, with their data in dir, and waits until they have joined.
func startCluster(ctx context.Context, p peer, t tools, dir string, nodes int) (cluster, error) {
	c := make(cluster, nodes)
	for i := range c {
		c[i] = &server{peer: p, tools: t}
	}
	if err := c.start(ctx, dir); err != nil {
		return nil, errors.Join(err, c.close())
	}
	return c, nil
}

func (c cluster) start(ctx context.Context, dir string) error {
	var routes []string
	for _, s := range c {
		if err := s.reserve(dir); err != nil {
			return err
		}
		routes = append(routes, s.route)
	}

	for _, s := range c {
		if err := s.configure(routes); err != nil {
			return err
		}
		if err := s.start(ctx); err != nil {
			return err
		}
	}
	if len(c) == 1 {
		return nil
	}
	return c[0].peer.awaitCluster(ctx, c)
}

// addresses are those for clients.
func (c cluster) addresses() (all []string) {
	for _, s := range c {
		all = append(all, s.address)
	}
	return all
}

// usage sums the CPU time, memory and disk writes of all servers.
func (c cluster) usage() (sum machine.Process, err error) {
	for _, s := range c {
		p, err := machine.ReadProcess(s.pid())
		if err != nil {
			return sum, err
		}
		sum.CPU += p.CPU
		sum.Resident += p.Resident
		sum.BytesWritten += p.BytesWritten
	}
	return sum, nil
}

func (c cluster) close() (err error) {
	for _, s := range c {
		err = errors.Join(err, s.close())
	}
	return err
}
