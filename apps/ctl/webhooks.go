package ctl

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/rookery-im/rookery/internal/plaintext"
	"github.com/rookery-im/rookery/transport/admin"
)

const failedEventsPath = "/v1/webhooks/failed"

// webhooks runs `webhooks` with the words that follow it.
func (c *call) webhooks(ctx context.Context, words []string) error {
	switch {
	case len(words) == 1 && words[0] == "failed":
		return c.listFailedEvents(ctx)
	case len(words) > 0 && words[0] == "retry":
		return c.changeFailedEvents(ctx, "retry", "Events queued again", words[1:])
	case len(words) > 0 && words[0] == "drop" && (c.all || len(words) > 1):
		return c.changeFailedEvents(ctx, "drop", "Events dropped", words[1:])
	default:
		return fmt.Errorf("%w: use webhooks failed, webhooks retry [ID...] or webhooks drop ID...|--all", ErrUsage)
	}
}

func (c *call) listFailedEvents(ctx context.Context) error {
	var list admin.FailedEvents
	if err := c.ask(ctx, http.MethodGet, failedEventsPath, &list); err != nil {
		return err
	}
	if c.json {
		return c.printEscaped(list)
	}
	table(c.out, func(w io.Writer) {
		fmt.Fprintln(w, "ID\tTYPE\tABOUT\tBYTES\tEXPIRES\tERROR")
		for _, e := range list.Events {
			fmt.Fprintf(w, "%s\t%s\t%s\t%d\t%s\t%s\n", e.ID, e.Type, e.About, e.Size, e.ExpiresAt.Format(time.RFC3339), shown(e.Error))
		}
	})
	if more := list.Count - len(list.Events); more > 0 {
		fmt.Fprintf(c.out, "and %d more\n", more)
	}
	return nil
}

func (c *call) changeFailedEvents(ctx context.Context, action, result string, ids []string) error {
	for i := range ids {
		ids[i] = plaintext.Trim(ids[i])
	}
	var done admin.FailedEvents
	if err := c.send(ctx, http.MethodPost, failedEventsPath+":"+action, admin.EventChoice{IDs: ids, All: len(ids) == 0}, &done); err != nil {
		return err
	}
	if !c.json {
		fmt.Fprintf(c.out, "%s: %d\n", result, done.Count)
	} else if err := c.printEscaped(done); err != nil {
		return err
	}
	for _, e := range done.Events {
		ids = slices.DeleteFunc(ids, func(id string) bool { return id == e.ID || strings.HasSuffix(e.ID, "_"+id) })
	}
	if len(ids) > 0 {
		return fmt.Errorf("not among the failed events: %s; see `rookery ctl webhooks failed`", shown(strings.Join(ids, " ")))
	}
	return nil
}
