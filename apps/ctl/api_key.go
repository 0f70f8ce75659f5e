package ctl

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/rookery-im/rookery/cluster/agent"
	"github.com/rookery-im/rookery/internal/domain/ident"
	"github.com/rookery-im/rookery/internal/plaintext"
)

const apiKeysPath = "/v1/api-keys"

// apiKey runs `api-key` with the words that follow it.
func (c *call) apiKey(ctx context.Context, words []string) error {
	switch {
	case len(words) == 1 && words[0] == "create":
		return c.createAPIKey(ctx, "")
	case len(words) == 2 && words[0] == "create":
		return c.createAPIKey(ctx, words[1])
	case len(words) == 1 && words[0] == "list":
		return c.listAPIKeys(ctx)
	case len(words) == 2 && words[0] == "revoke":
		return c.revokeAPIKey(ctx, plaintext.Trim(words[1]))
	default:
		return fmt.Errorf("%w: use api-key create [NAME], api-key list or api-key revoke ID", ErrUsage)
	}
}

// createAPIKey prints only the key, so that a script can capture it.
func (c *call) createAPIKey(ctx context.Context, name string) error {
	var created agent.CreatedAPIKey
	if err := c.send(ctx, http.MethodPost, apiKeysPath, map[string]string{"name": name}, &created); err != nil {
		return err
	}
	if c.json {
		return c.printEscaped(created)
	}
	fmt.Fprintln(c.out, created.Key)
	return nil
}

func (c *call) listAPIKeys(ctx context.Context) error {
	var list agent.APIKeyList
	if err := c.ask(ctx, http.MethodGet, apiKeysPath, &list); err != nil {
		return err
	}
	if c.json {
		return c.printEscaped(list)
	}
	table(c.out, func(w io.Writer) {
		fmt.Fprintln(w, "ID\tCREATED\tNAME")
		for _, k := range list.Keys {
			fmt.Fprintf(w, "%s\t%s\t%s\n", k.ID, k.CreatedAt.Format(time.RFC3339), shown(k.Name))
		}
	})
	return nil
}

// revokeAPIKey takes an id, or the key itself.
func (c *call) revokeAPIKey(ctx context.Context, id string) error {
	if inKey, ok := ident.APIKeyID(id); ok {
		id = inKey
	}
	if strings.Trim(id, "./") == "" { // such a path would name no key
		return fmt.Errorf("%w: api-key revoke needs an id from `rookery ctl api-key list`", ErrUsage)
	}
	if err := c.ask(ctx, http.MethodDelete, apiKeysPath+"/"+url.PathEscape(id), nil); err != nil {
		return err
	}
	if c.json {
		return c.listAPIKeys(ctx)
	}
	fmt.Fprintf(c.out, "API key %s is revoked: no node accepts it.\n", id)
	return nil
}
