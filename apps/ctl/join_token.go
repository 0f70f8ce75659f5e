package ctl

import (
	"context"
	"fmt"
	"net/http"
	"net/url"

	"github.com/rookery-im/rookery/cluster/enroll"
	"github.com/rookery-im/rookery/node/settings"
)

// joinToken runs `join-token` with the words that follow it. It prints only the token, so that a
// script can capture it.
func (c *call) joinToken(ctx context.Context, words []string) error {
	switch {
	case len(words) == 2 && words[0] == "revoke":
		return c.revokeJoinToken(ctx, words[1])
	case len(words) > 1 || len(words) == 1 && words[0] != "create":
		return fmt.Errorf("%w: use join-token [--ttl 1h] [--role ROLE] or join-token revoke TOKEN", ErrUsage)
	}
	query := url.Values{}
	if c.ttl != "" {
		ttl, err := settings.Duration(c.ttl)
		if err != nil {
			return fmt.Errorf("%w: --ttl: %w", ErrUsage, err)
		}
		query.Set("ttl", ttl.String())
	}
	if c.role != nil {
		query.Set("role", *c.role)
	}
	var created enroll.CreatedToken
	if err := c.ask(ctx, http.MethodPost, "/v1/join-tokens?"+query.Encode(), &created); err != nil {
		return err
	}
	if c.json {
		return c.print(created)
	}
	fmt.Fprintln(c.out, created.Token)
	return nil
}

func (c *call) revokeJoinToken(ctx context.Context, token string) error {
	if err := c.send(ctx, http.MethodPost, "/v1/join-tokens:revoke", map[string]string{"token": token}, nil); err != nil {
		return err
	}
	fmt.Fprintln(c.out, "The join token is revoked. Nodes that have used it stay members.")
	return nil
}
