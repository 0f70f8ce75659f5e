package ctl

import (
	"context"
	"fmt"
	"net/http"
	"net/url"
	"time"

	"github.com/rookery-im/rookery/cluster/status"
)

// maxFailedPolls is how many status requests may fail during a removal.
const maxFailedPolls = 10

// remove asks for a node's removal and waits until it is no longer a member.
func (c *call) remove(ctx context.Context, name string) error {
	path := "/v1/nodes/" + url.PathEscape(name)
	query := url.Values{}
	if c.force {
		query.Set("force", "true")
	}
	if c.yes {
		query.Set("yes", "true")
	}
	if len(query) > 0 {
		path += "?" + query.Encode()
	}
	var out struct {
		Number  uint16
		Node    string
		Warning string
	}
	if err := c.ask(ctx, http.MethodDelete, path, &out); err != nil {
		return err
	}
	if !c.force {
		fmt.Fprintf(c.out, "node %d (%s) is leaving; its replicas are moving to other nodes\n", out.Number, out.Node)
	}
	if out.Warning != "" {
		fmt.Fprintf(c.out, "warning: %s\n", out.Warning)
	}
	ctx, cancel := context.WithTimeout(ctx, c.wait)
	defer cancel()
	tick := time.NewTicker(c.pause)
	defer tick.Stop()
	for shown, failed := -1, 0; ; {
		var s status.Cluster
		err := c.ask(ctx, http.MethodGet, "/v1/status", &s)
		left := groupsOf(s, out.Node)
		switch {
		case err != nil:
			if failed++; failed == maxFailedPolls {
				return fmt.Errorf("it is not known whether node %d was removed; if it served this command, it has stopped, so ask another node: %w", out.Number, err)
			}
		case left < 0:
			fmt.Fprintf(c.out, "node %d was removed from the cluster\n", out.Number)
			return nil
		case left != shown:
			shown = left
			fmt.Fprintf(c.out, "%d Raft groups are left to move\n", left)
		}
		select {
		case <-ctx.Done():
			return fmt.Errorf("node %d is still leaving after %v; `rookery ctl status` shows its progress", out.Number, c.wait)
		case <-tick.C:
		}
	}
}

// groupsOf returns how many Raft groups a member holds, or -1 if it is not a member.
func groupsOf(s status.Cluster, id string) int {
	for _, m := range s.Members {
		if m.Node == id {
			return m.Groups
		}
	}
	return -1
}
