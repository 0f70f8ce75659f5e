package ctl

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"slices"

	"github.com/rookery-im/rookery/cluster/status"
	"github.com/rookery-im/rookery/internal/domain/ident"
	"github.com/rookery-im/rookery/internal/domain/takedown"
)

// showMedia prints the nodes' media files, if there are any.
func showMedia(out io.Writer, s status.Cluster) {
	if !slices.ContainsFunc(s.Members, func(m status.Member) bool { return m.Media != nil }) {
		return
	}
	fmt.Fprintln(out)
	table(out, func(w io.Writer) {
		fmt.Fprintln(w, "NUMBER\tMEDIA FILES\tMIB\tMISSING\tUNDER-REPLICATED")
		for _, m := range s.Members {
			if f := m.Media; f != nil {
				fmt.Fprintf(w, "%d\t%d\t%.1f\t%d\t%d\n", m.Number, f.Files, float64(f.Bytes)/(1<<20), f.Missing, f.UnderReplicated)
			}
		}
	})
}

const thumbnailsStay = "A message keeps its file's thumbnail and caption until you remove the message too (docs/operators/moderation.md)."

// showWhatStays follows a takedown. It warns, also with --json, if a restore could undo it.
func (c *call) showWhatStays(ctx context.Context) {
	note := "Earlier backups still contain the file. A restore omits the file if the takedown list is stored next to the backup (docs/reference/backups.md).\n"
	s, err := c.fetchStatus(ctx)
	failed := false
	for _, m := range s.Members {
		if i := slices.IndexFunc(m.Problems, func(p status.Problem) bool { return p.Kind == "takedowns" }); i >= 0 {
			failed = true
			fmt.Fprintf(c.prompt, "WARNING: node %d: %s. %s\n", m.Number, shown(m.Problems[i].Cause), shown(m.Problems[i].Next))
		}
	}
	switch {
	case err != nil || failed:
		note += "Check with rookery ctl status that the nodes have stored the list."
	case s.Backup == nil:
		note += "No reachable node has backup-to set, so run rookery ctl backup now to store the list."
	default:
		note += "The list is stored in backup-to. If you keep backups in another location, run rookery ctl backup with that location."
	}
	if !c.json {
		fmt.Fprintf(c.out, "%s\n%s\n", thumbnailsStay, note)
	}
}

// printTakedowns runs `rookery ctl media taken-down`.
func (c *call) printTakedowns(ctx context.Context) error {
	var list takedown.List
	if err := c.ask(ctx, http.MethodGet, "/v1/takedowns", &list); err != nil {
		return err
	}
	return c.print(list)
}

// deleteMedia runs `rookery ctl media delete`.
func (c *call) deleteMedia(ctx context.Context, id string) error {
	if err := ident.CheckMediaID(id); err != nil {
		return fmt.Errorf("%w: the id %w", ErrUsage, err)
	}
	if err := c.send(ctx, http.MethodDelete, "/v1/media/"+id, nil, nil); err != nil {
		return err
	}
	defer c.showWhatStays(ctx)
	if c.json {
		return c.print(map[string]string{"media": id, "done": "delete"})
	}
	fmt.Fprintf(c.out, "file %s was taken down\n", id)
	return nil
}
