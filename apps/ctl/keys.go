package ctl

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"time"

	"github.com/rookery-im/rookery/cluster/agent"
)

// key runs `key` with the words that follow it.
func (c *call) key(ctx context.Context, words []string) error {
	switch {
	case len(words) == 0:
		return c.ask(ctx, http.MethodPost, "/v1/keys", nil)
	case len(words) == 1 && words[0] == "list":
		return c.listKeys(ctx)
	case len(words) == 1 && words[0] == "rotate":
		return c.rotateKey(ctx)
	case len(words) == 2 && words[0] == "retire" && words[1] != "":
		return c.retireKey(ctx, words[1])
	default:
		return fmt.Errorf("%w: use key list, key rotate or key retire ID", ErrUsage)
	}
}

func (c *call) listKeys(ctx context.Context) error {
	var list agent.KeyList
	if err := c.ask(ctx, http.MethodGet, "/v1/keys", &list); err != nil {
		return err
	}
	if c.json {
		return c.print(list)
	}
	table(c.out, func(w io.Writer) {
		fmt.Fprintln(w, "ID\tCREATED\tSIGNS NEW TOKENS")
		for _, k := range list.Keys {
			fmt.Fprintf(w, "%s\t%s\t%s\n", k.ID, k.CreatedAt.Format(time.RFC3339), yes(k.Signing))
		}
	})
	return nil
}

func (c *call) rotateKey(ctx context.Context) error {
	if err := c.ask(ctx, http.MethodPost, "/v1/keys", nil); err != nil {
		return err
	}
	return c.listKeys(ctx)
}

func (c *call) retireKey(ctx context.Context, id string) error {
	if err := c.ask(ctx, http.MethodDelete, "/v1/keys/"+url.PathEscape(id), nil); err != nil {
		return err
	}
	if c.json {
		return c.listKeys(ctx)
	}
	fmt.Fprintf(c.out, "Key %s is retired: its tokens are refused, and all clients reconnect.\n", id)
	return nil
}
