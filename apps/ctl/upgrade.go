package ctl

import (
	"context"
	"fmt"
	"io"
	"net/http"

	"github.com/rookery-im/rookery/cluster/upgrade"
)

// upgrade runs `upgrade status` or `upgrade finalize`. Both routes respond with a status.
func (c *call) upgrade(ctx context.Context, method, path string) error {
	var s upgrade.Status
	switch err := c.ask(ctx, method, path, &s); {
	case err != nil:
		return err
	case c.json:
		return c.print(s)
	case s.Raised:
		fmt.Fprintf(c.out, "Raised the feature level to %d. Nodes can no longer be rolled back to a version below that level.\n", s.Active)
	case method == http.MethodPost:
		fmt.Fprintf(c.out, "The cluster is already at feature level %d. Nothing was changed.\n", s.Active)
	default:
		showUpgrade(c.out, s)
	}
	return nil
}

func showUpgrade(out io.Writer, s upgrade.Status) {
	fmt.Fprintf(out, "The cluster is at feature level %d.\n\n", s.Active)
	table(out, func(w io.Writer) {
		fmt.Fprintln(w, "NUMBER\tNODE\tVERSION\tSUPPORTED\tRECORDED")
		for _, m := range s.Members {
			levels := "unreachable\t-"
			if m.Reachable {
				levels = fmt.Sprintf("%d\t%d", m.Supported, m.Recorded)
			}
			fmt.Fprintf(w, "%d\t%s\t%s\t%s\n", m.Number, m.Node, m.Version, levels)
		}
	})
	switch blockers := s.Blockers(); {
	case s.Target == s.Active:
		fmt.Fprintln(out, "\nNo reachable node supports a higher level.")
	case len(blockers) == 0:
		fmt.Fprintf(out, "\nEvery node supports level %d. When you no longer need to roll back, run `rookery ctl upgrade finalize`.\n", s.Target)
	default:
		fmt.Fprintf(out, "\nThe level cannot be raised to %d yet:\n", s.Target)
		for _, line := range blockers {
			fmt.Fprintf(out, "  %s\n", line)
		}
	}
}
