package ctl

import (
	"context"
	"fmt"
	"io"
	"net/http"

	"github.com/rookery-im/rookery/internal/domain/observe"
)

// showUsage runs the `usage` command, which shows each node's disk and memory usage.
func (c *call) showUsage(ctx context.Context) error {
	var u observe.Usage
	if err := c.ask(ctx, http.MethodGet, "/v1/usage", &u); err != nil {
		return err
	}
	if c.json {
		return c.printEscaped(u)
	}

	for _, n := range u.Nodes {
		fmt.Fprintf(c.out, "Node %d: %s on disk, %s of memory", n.Node, megabytes(n.Disk.Bytes), megabytes(n.Memory.Bytes))
		if n.ResidentBytes > 0 {
			fmt.Fprintf(c.out, " (%s resident)", megabytes(n.ResidentBytes))
		}
		table(c.out, func(w io.Writer) {
			printBreakdown(w, "\n\nDISK", n.Disk)
			printBreakdown(w, "\t\t\nMEMORY", n.Memory)
		})
		fmt.Fprintln(c.out)
	}

	table(c.out, func(w io.Writer) {
		if len(u.Mailboxes) == 0 {
			fmt.Fprintln(w, "No mailbox with entries was found.")
			return
		}
		fmt.Fprintln(w, "LARGEST MAILBOXES\tSHARD\tENTRIES\tBYTES")
		for _, m := range u.Mailboxes {
			fmt.Fprintf(w, "%s\t%d\t%d\t%d\n", shown(m.User), m.Shard, m.Entries, m.Bytes)
		}
	})
	if u.Partial {
		fmt.Fprintln(c.out, "\nA node could not count every mailbox. A mailbox that has grown recently may be missing.")
	}
	for _, f := range u.Unanswered {
		fmt.Fprintf(c.out, "\nNode %d is missing from this report, as are the mailboxes of the shards that it leads: %s\n", f.Node, shown(f.Error))
	}
	return nil
}

func printBreakdown(w io.Writer, title string, b observe.Breakdown) {
	fmt.Fprintf(w, "%s\t%12s\tSHARE\n", title, "SIZE")
	for _, k := range b.Kinds {
		fmt.Fprintf(w, "%s\t%12s\t%4.0f%%\n", shown(k.Kind), megabytes(k.Bytes), 100*float64(k.Bytes)/float64(b.Bytes))
	}
}

func megabytes(bytes int64) string { return fmt.Sprintf("%.1f MB", float64(bytes)/1e6) }
