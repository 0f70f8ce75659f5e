package ctl

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"

	"github.com/rookery-im/rookery/cluster/control"
	"github.com/rookery-im/rookery/cluster/status"
)

func (c *call) status(ctx context.Context) error {
	var s status.Cluster
	if err := c.ask(ctx, http.MethodGet, "/v1/status", &s); err != nil {
		return err
	}
	if c.json {
		return c.print(s)
	}
	show(c.out, s)
	return nil
}

func (c *call) list(ctx context.Context) error {
	var s status.Cluster
	if err := c.ask(ctx, http.MethodGet, "/v1/status", &s); err != nil {
		return err
	}
	if c.json {
		return c.print(s.Members)
	}
	table(c.out, func(w io.Writer) {
		fmt.Fprintln(w, "NUMBER\tNODE\tSTATE\tREACHABLE\tROLES\tZONE\tGROUPS\tLEADS\tCLIENTS")
		for _, m := range s.Members {
			fmt.Fprintf(w, "%d\t%s\t%s\t%s\t%s\t%s\t%d\t%d\t%s\n", m.Number, m.Node, m.State, yes(m.Answers), strings.Join(m.Roles, ","), m.Zone, m.Groups, m.Leads, m.Clients)
		}
	})
	return nil
}

// show prints a status for a person.
func show(out io.Writer, s status.Cluster) {
	fmt.Fprintf(out, "Cluster %s, %d shards.\n%s\n\n", s.Cluster, s.Shards, summary(s))
	table(out, func(w io.Writer) {
		fmt.Fprintln(w, "NUMBER\tNODE\tSTATE\tREACHABLE\tGROUPS\tLEADS")
		for _, m := range s.Members {
			fmt.Fprintf(w, "%d\t%s\t%s\t%s\t%d\t%d\n", m.Number, m.Node, m.State, yes(m.Answers), m.Groups, m.Leads)
		}
	})
	fmt.Fprint(out, "\nLosing a node now would lose\n")
	for _, m := range s.Members {
		fmt.Fprintf(out, "  node %d: %s.\n", m.Number, m.Loss)
	}
}

// summary states the cluster's health, the cause of a fault, and what to do about it.
func summary(s status.Cluster) string {
	var leaderless, underReplicated, dataNodes int
	var unreachable []string
	for _, m := range s.Members {
		if !m.Answers {
			unreachable = append(unreachable, cmp.Or(m.Peer, m.Node))
		}
		if slices.Contains(m.Roles, control.RoleData) {
			dataNodes++
		}
	}
	for _, g := range s.Groups {
		switch {
		case g.Leader == 0 && g.Group != 0:
			leaderless++
		case g.Leader != 0 && len(g.Replicas) < control.Replicas:
			underReplicated++
		}
	}
	advice := func(ifAllReachable string) string {
		down := fmt.Sprintf("%d of %d nodes", len(unreachable), len(s.Members))
		switch len(unreachable) {
		case 0:
			return ifAllReachable
		case 1:
			return fmt.Sprintf("%s is unreachable (%s). Start it, or remove it.", down, unreachable[0])
		}
		return fmt.Sprintf("%s are unreachable (%s). Start at least one of them.", down, strings.Join(unreachable, ", "))
	}
	const electing = "Every node is reachable. If this lasts, check the nodes' logs."
	switch {
	case s.FullyReplicated:
		return strings.TrimSpace("OK: fully replicated. Every Raft group has three replicas. " + advice(""))
	case leaderless == int(s.Shards):
		return "UNAVAILABLE: no shard has a leader. " + advice(electing)
	case leaderless > 0:
		return fmt.Sprintf("UNAVAILABLE: no leader for %d of %d shards. %s", leaderless, s.Shards, advice(electing))
	case len(s.Groups) > 0 && s.Groups[0].Leader == 0:
		return "DEGRADED: the meta group has no leader, so nodes cannot join and invitations do not work. " + advice(electing)
	case dataNodes < control.Replicas:
		return fmt.Sprintf("NOT FULLY REPLICATED: three replicas need three data nodes, and the cluster has %d. %s", dataNodes, advice("Add nodes with --join."))
	case underReplicated > 0:
		return fmt.Sprintf("DEGRADED: %d of %d Raft groups have fewer than three replicas. %s", underReplicated, len(s.Groups), advice("Replicas are being copied."))
	}
	return "DEGRADED: some replicas are missing or behind. " + advice("Replicas are moving or catching up.")
}
