package ctl

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"

	"github.com/rookery-im/rookery/cluster/status"
)

// fetchStatus asks the node for the cluster's status.
func (c *call) fetchStatus(ctx context.Context) (s status.Cluster, err error) {
	err = c.ask(ctx, http.MethodGet, "/v1/status", &s)
	return s, err
}

func (c *call) status(ctx context.Context) error {
	if c.check {
		return c.checkStatus(ctx)
	}
	s, err := c.fetchStatus(ctx)
	if err != nil {
		return err
	}
	if c.json {
		return c.print(s)
	}
	show(c.out, s)
	return nil
}

func (c *call) list(ctx context.Context) error {
	s, err := c.fetchStatus(ctx)
	if err != nil {
		return err
	}
	if c.json {
		return c.print(s.Members)
	}
	table(c.out, func(w io.Writer) {
		fmt.Fprintln(w, "NUMBER\tNODE\tSTATE\tREACHABLE\tROLES\tZONE\tGROUPS\tLEADS\tCLIENTS\tGOSSIP\tNAME")
		for _, m := range s.Members {
			fmt.Fprintf(w, "%d\t%s\t%s\t%s\t%s\t%s\t%d\t%d\t%s\t%s\t%s\n", m.Number, m.Node, m.State, yes(m.Answers), strings.Join(m.Roles, ","), m.Zone, m.Groups, m.Leads,
				cmp.Or(m.Clients, "-"), cmp.Or(m.Gossip, "-"), shown(cmp.Or(m.Name, "-")))
		}
	})
	return nil
}

// show prints a status for a person.
func show(out io.Writer, s status.Cluster) {
	fmt.Fprintln(out, s.Summary())
	for _, p := range s.OtherProblems() {
		fmt.Fprintln(out, "Also on", p)
	}
	for _, w := range s.Warnings() {
		fmt.Fprintln(out, "WARNING:", w)
	}
	fmt.Fprintf(out, "Cluster %s, %d shards.\n\n", s.Cluster, s.Shards)
	table(out, func(w io.Writer) {
		fmt.Fprintln(w, "NUMBER\tNODE\tSTATE\tREACHABLE\tGROUPS\tLEADS\tGOSSIP\tPEER\tCLIENTS")
		for _, m := range s.Members {
			fmt.Fprintf(w, "%d\t%s\t%s\t%s\t%d\t%d\t%s\t%s\t%s\n", m.Number, m.Node, m.State, yes(m.Answers), m.Groups, m.Leads,
				cmp.Or(m.Gossip, "-"), cmp.Or(m.Peer, "-"), cmp.Or(m.Clients, "-"))
		}
	})
	showNetwork(out, s)
	showVersions(out, s.Members)
	showDifferences(out, s.SettingDifferences)
	if s.History != "" {
		fmt.Fprintf(out, "\nHistory: %s.\n", s.History)
	}
	showMedia(out, s)
	showBackup(out, s.Backup)
	fmt.Fprint(out, "\nLosing a node now would lose\n")
	for _, m := range s.Members {
		fmt.Fprintf(out, "  node %d: %s.\n", m.Number, m.Loss)
	}
}

// showNetwork names the standbys, and gives the round trips from the node that answers.
func showNetwork(out io.Writer, s status.Cluster) {
	var links []status.Link
	for _, m := range s.Members {
		if m.Standby {
			fmt.Fprintf(out, "Node %d is a standby.\n", m.Number)
		}
		if m.Number == s.Self {
			links = m.Links
		}
	}

	if len(links) > 0 {
		fmt.Fprintf(out, "\nRound trips from node %d\n", s.Self)
	}
	for _, l := range links {
		if l.Broken {
			fmt.Fprintf(out, "  to node %d: the link is broken.\n", l.To)
		} else {
			fmt.Fprintf(out, "  to node %d: %.1f ms.\n", l.To, 1000*l.RoundTripSeconds)
		}
	}
}

// showVersions names each version once. During an upgrade there are several.
func showVersions(out io.Writer, members []status.Member) {
	var versions []string
	for _, m := range members {
		if version := shown(m.Version); m.Version != "" && !slices.Contains(versions, version) {
			versions = append(versions, version)
		}
	}
	if len(versions) > 0 {
		fmt.Fprintf(out, "\nVersion: %s.\n", strings.Join(versions, " and "))
	}
}

// showDifferences warns of settings that should be the same on all nodes.
func showDifferences(out io.Writer, differences []status.SettingDifference) {
	if len(differences) == 0 {
		return
	}
	fmt.Fprint(out, "\nWARNING: settings differ between nodes. `rookery ctl setting set SETTING VALUE` gives all nodes one value.\n")
	table(out, func(w io.Writer) {
		fmt.Fprintln(w, "SETTING\tVALUE\tNODES")
		for _, d := range differences {
			for _, v := range d.Values {
				fmt.Fprintf(w, "%s\t%s\t%s\n", d.Setting, shown(cmp.Or(v.Value, "(not set)")), strings.Trim(fmt.Sprint(v.Nodes), "[]"))
			}
		}
	})
}
