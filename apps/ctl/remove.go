package ctl

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"time"

	"github.com/rookery-im/rookery/cluster/agent"
	"github.com/rookery-im/rookery/cluster/control"
	"github.com/rookery-im/rookery/cluster/status"
)

// maxFailedPolls is how many status requests may fail during a removal.
const maxFailedPolls = 10

var errRemovalCancelled = errors.New("was cancelled")

// remove asks for a node's removal and waits until it is no longer a member.
func (c *call) remove(ctx context.Context, name string) error {
	if c.cancel {
		return c.cancelRemoval(ctx, name)
	}
	if err := c.confirmRemoval(ctx, name); err != nil {
		return err
	}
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
	var out agent.Removal
	if err := c.ask(ctx, http.MethodDelete, path, &out); err != nil {
		return err
	}
	if !c.force && out.Number != 0 {
		fmt.Fprintf(c.out, "node %d (%s) is leaving; its replicas are moving to other nodes\n", out.Number, out.Node)
	}
	if out.Warning != "" {
		fmt.Fprintf(c.out, "warning: %s\n", out.Warning)
	}
	if out.Number == 0 { // a dead gateway whose number has been reused
		fmt.Fprintf(c.out, "node %s was removed from the cluster\n", out.Node)
		c.showNextSteps(out)
		return nil
	}

	err := c.followRemoval(ctx, out)
	if !errors.Is(err, errRemovalCancelled) {
		c.showNextSteps(out)
	}
	return err
}

func (c *call) showNextSteps(out agent.Removal) {
	if len(out.Next) > 0 {
		fmt.Fprintln(c.out, "\nAfter the removal, take these steps, unless you trust everyone who can read the node's disk:")
	}
	for _, step := range out.Next {
		fmt.Fprintf(c.out, "- %s\n", step)
	}
}

// followRemoval shows a removal's progress until it ends or --wait has passed.
func (c *call) followRemoval(ctx context.Context, out agent.Removal) error {
	ctx, cancel := context.WithTimeout(ctx, c.wait)
	defer cancel()
	tick := time.NewTicker(c.pause)
	defer tick.Stop()
	for shown, failed, wasLeaving := -1, 0, false; ; {
		var s status.Cluster
		err := c.ask(ctx, http.MethodGet, "/v1/status", &s)
		at := slices.IndexFunc(s.Members, func(m status.Member) bool { return m.Node == out.Node })
		leaving := at >= 0 && s.Members[at].State == control.Leaving.String()
		switch {
		case err != nil:
			if failed++; failed == maxFailedPolls {
				return fmt.Errorf("it is not known whether node %d was removed; if it served this command, it has stopped, so ask another node: %w", out.Number, err)
			}
		case at < 0:
			fmt.Fprintf(c.out, "node %d was removed from the cluster\n", out.Number)
			return nil
		case wasLeaving && !leaving:
			return fmt.Errorf("the removal of node %d %w", out.Number, errRemovalCancelled)
		case s.Members[at].Groups != shown:
			shown = s.Members[at].Groups
			fmt.Fprintf(c.out, "%d Raft groups are left to move\n", shown)
		}
		wasLeaving = wasLeaving || leaving
		select {
		case <-ctx.Done():
			return fmt.Errorf("node %d is still leaving after %v; `rookery ctl status` shows its progress, and --cancel cancels the removal", out.Number, c.wait)
		case <-tick.C:
		}
	}
}

// cancelRemoval makes a leaving node a member like any other again.
func (c *call) cancelRemoval(ctx context.Context, name string) error {
	var out agent.Removal
	if err := c.ask(ctx, http.MethodPost, "/v1/nodes/"+url.PathEscape(name)+"/cancel-removal", &out); err != nil {
		return err
	}
	if c.json {
		return c.print(out)
	}
	fmt.Fprintf(c.out, "node %d (%s) stays in the cluster; while it runs, its replicas move back\n", out.Number, out.Node)
	return nil
}
