package client

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
)

// An app that opens after its token's end makes REST calls before the connection has a new token.
func TestRESTCallReplacesAnExpiredToken(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		renewed := false
		rest := fakeREST{
			"POST /v1/tokens": func(string) (int, string) { renewed = true; return 200, `{"token":"new","refreshToken":"given-once"}` },
			"GET /v1/devices": func(string) (int, string) {
				if !renewed {
					return 401, `{"code":"unauthenticated","reason":"token_expired"}`
				}
				return 200, `{}`
			},
		}
		s := newFakeServer(t)
		s.setDown(true)
		c := connectTo(t, s, Config{Password: "secret", HTTPClient: &http.Client{Transport: rest}})
		defer c.Close()
		if _, err := c.Devices(t.Context()); err != nil {
			t.Error(err)
		}
		synctest.Wait()
		if records, _ := c.store.Load(t.Context()); !strings.Contains(fmt.Sprintf("%s", records), "given-once") {
			t.Error("the store lacks the refresh token")
		}
	})
}

// With only a TokenSource, the paths of the user's own resources are unknown until the first welcome.
func TestOwnCallWaitsForTheUser(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		rest := fakeREST{"PUT /v1/users/alice/blocks/bob": func(string) (int, string) { return 204, "" }}
		c, err := newClient(Config{
			URL: "https://chat.example.org", HTTPClient: &http.Client{Transport: rest},
			TokenSource: func(context.Context) (string, error) { return "t", nil },
		})
		if err != nil {
			t.Fatal(err)
		}
		s := newFakeServer(t)
		c.dial = s.dial
		err = c.start(t.Context())
		blocked := make(chan error, 1)
		go func() { blocked <- c.Block(t.Context(), "bob") }()
		synctest.Wait()
		s.greet()
		if err := errors.Join(err, <-blocked, c.Close()); err != nil {
			t.Error(err)
		}
	})
}
