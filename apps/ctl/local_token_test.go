package ctl

import (
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"

	"github.com/rookery-im/rookery/transport/admin"
	"github.com/rookery-im/rookery/transport/admin/adminkey"
)

// A script may call a node that listens already, and has yet to replace the token of its last run.
func TestLocalTokenOfAStartingNode(t *testing.T) {
	data := t.TempDir()
	t.Setenv("ROOKERY_DATA", data)
	server := httptest.NewUnstartedServer(nil)
	address := server.Listener.Addr().String()
	write := func(token string) {
		if err := adminkey.WriteLocalToken(data, token); err != nil {
			t.Error(err)
		}
	}
	write(adminkey.NewLocalToken(address))

	token := adminkey.NewLocalToken(address)
	finishStart := sync.OnceFunc(func() { write(token) })
	echo := admin.RequireToken(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		_, _ = w.Write(body)
	}), token)
	server.Config.Handler = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		finishStart()
		echo.ServeHTTP(w, r)
	})
	server.Start()
	defer server.Close()

	c := call{admin: address}
	c.dial()
	defer c.http.CloseIdleConnections()
	var got string
	if err := c.send(t.Context(), http.MethodPost, "/v1/echo", "the body", &got); err != nil || got != "the body" {
		t.Errorf("%q, %v", got, err)
	}

	c.access.Token = strings.Repeat("x", 16)
	if err := c.send(t.Context(), http.MethodPost, "/v1/echo", "the body", &got); err == nil {
		t.Error("the local token has replaced the one of --admin-token-file")
	}
}
