package client

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/rookery-im/rookery/client/internal/core"
)

type tokenAnswer struct {
	User      string    `json:"user"`
	Device    uint32    `json:"device"`
	Token     string    `json:"token"`
	ExpiresAt time.Time `json:"expiresAt"`
	Refresh   string    `json:"refreshToken"`
	ServerID  string    `json:"serverId"`
	now       time.Time // by the server
}

// dated is a response whose times must be read by the server's clock, because the
// local clock may be hours off.
type dated interface{ at(server time.Time) }

func (t *tokenAnswer) at(server time.Time) { t.now = server }

func (t tokenAnswer) core() core.Token {
	in := core.Token{User: t.User, Device: t.Device, Token: t.Token, Refresh: t.Refresh, ServerID: t.ServerID}
	if !t.ExpiresAt.IsZero() {
		in.Life = t.ExpiresAt.Sub(t.now)
	}
	return in
}

// linkedByBackend asks the program for a device. A backend's error is JSON too, and must not be stored as one.
func linkedByBackend(ctx context.Context, cfg Config) (core.Token, error) {
	text, err := cfg.Credentials(ctx)
	if err != nil {
		return core.Token{}, fmt.Errorf("get credentials: %w", err)
	}

	t := tokenAnswer{now: time.Now()}
	if json.Unmarshal([]byte(text), &t) != nil || t.Device == 0 || t.Token == "" || t.Refresh == "" {
		return core.Token{}, fmt.Errorf("%w: the credentials must be JSON with user, device, token and refreshToken", ErrUnauthenticated)
	}
	if !strings.EqualFold(t.User, cfg.User) {
		return core.Token{}, fmt.Errorf("%w: the credentials are those of %q, but the user is %s", ErrUnauthenticated, t.User, cfg.User)
	}
	return t.core(), nil
}

// getToken gets a token for the core, by the method that the core chose.
func (c *Client) getToken(e core.GetToken) {
	in := c.requestToken(c.ctx, e)
	select {
	case c.results <- in:
	case <-c.done:
	}
}

func (c *Client) requestToken(ctx context.Context, e core.GetToken) core.Input {
	var t tokenAnswer
	var err error
	query := url.Values{"serverId": {e.ServerID}}
	switch e.Method {
	case core.BySource:
		t.Token, err = c.cfg.TokenSource(ctx)
		if err == nil && t.Token == "" {
			err = errors.New("TokenSource returned an empty token")
		}
		// A hello with this store's cursor would ack the other user's messages.
		if owner := c.Status().Self.User; err == nil && namesOtherUser(t.Token, owner) {
			err = fmt.Errorf("%w: %w", ErrUnauthenticated, otherUser(owner))
		}
		if err == nil {
			return c.checkSource(ctx, e, t.Token)
		}
		if why, isGone := c.askIfGone(ctx, e); isGone { // a backend gets no token for such a device
			return why
		}
	case core.ByLogin:
		var token core.Token
		if token, err = c.rest.login(ctx, c.cfg); err == nil {
			return token
		}
	case core.ByPassword:
		err = c.rest.postAsUser(ctx, c.cfg, pathTokens+"?"+query.Encode(), map[string]any{"device": e.Device}, &t)
		if err == nil && isOtherServer(e.ServerID, t.ServerID) {
			err = errOtherServer
		}
	case core.ByRefresh:
		query.Set("reportLost", "true")
		err = c.rest.do(ctx, http.MethodPost, pathTokens+"?"+query.Encode(), e.Token, map[string]any{"refreshToken": e.Refresh}, &t)
	case core.ByToken:
		err = c.rest.do(ctx, http.MethodPost, pathTokens, e.Token, nil, &t)
	}
	if err == nil {
		return t.core()
	}
	return noToken(e.Method, err)
}

func noToken(method core.AuthMethod, err error) core.NoToken {
	no := core.NoToken{Method: method, Refused: errors.Is(err, ErrUnauthenticated), Err: fmt.Errorf("get a token: %w", err)}
	var said *Error
	if errors.As(err, &said) {
		no.Gone = said.Reason == ReasonDeviceUnlinked || said.Reason == ReasonDeviceLost
		no.Lost = said.Reason == ReasonDeviceLost || method != core.ByRefresh // only a refresh token gets that reason
		no.Foreign = said.Reason == ReasonOtherServer
		no.After = said.RetryAfter
	}
	return no
}

// bearer returns this device's current token. It gets another if there is none, or only the expired one.
func (c *Client) bearer(ctx context.Context, expired string) (string, error) {
	var token string
	var get core.GetToken
	var canGet bool
	_, err := c.request(ctx, request{inspect: func(m *core.Machine) {
		token = m.Bearer()
		get, canGet = m.SpareToken()
	}})
	if err != nil || token != "" && (token != expired || !canGet) {
		return token, err
	}
	if canGet {
		switch in := c.requestToken(ctx, get).(type) {
		case core.Token:
			if in.Refresh != "" { // the server gives it only once
				select {
				case c.results <- in:
				case <-c.done:
				}
			}
			return in.Token, nil
		case core.NoToken:
			return "", in.Err
		}
	}
	return "", ErrUnauthenticated
}

func tokenExpired(err error) bool {
	said, ok := errors.AsType[*Error](err)
	return ok && said.Reason == ReasonTokenExpired
}
