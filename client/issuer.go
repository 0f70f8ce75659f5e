package client

import (
	"context"
	"fmt"
	"net/http"
)

// canLogIn reports whether the client can prove who its user is.
func (cfg Config) canLogIn() bool { return cfg.Password != "" || cfg.IssuerToken != nil }

// postAsUser posts a request with the user's password or issuer token.
func (r *rest) postAsUser(ctx context.Context, cfg Config, path string, in map[string]any, out any) error {
	if cfg.User != "" {
		in["user"] = cfg.User // the server refuses another user's issuer token
	}
	if cfg.IssuerToken == nil {
		in["password"] = cfg.Password
		return r.do(ctx, http.MethodPost, path, "", in, out)
	}
	token, err := cfg.IssuerToken(ctx)
	if err != nil {
		return fmt.Errorf("get an issuer token: %w", err)
	}
	return r.do(ctx, http.MethodPost, path, token, in, out)
}

// DeleteAccountWithIssuerToken is DeleteAccount for a server with an external identity provider.
func (c *Client) DeleteAccountWithIssuerToken(ctx context.Context, token string) error {
	return c.callOwn(ctx, "delete account", http.MethodDelete, "", map[string]any{"token": token}, nil)
}
