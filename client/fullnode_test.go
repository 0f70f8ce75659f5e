package client

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"
	"time"
)

// A client that has never been welcomed asks a full node for the others, and goes to one of them.
func TestFullNodeIsLeft(t *testing.T) {
	reached := make(chan string, 1)
	other := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		select {
		case reached <- r.URL.Path:
		default:
		}
	}))
	defer other.Close()
	var refusals atomic.Int64
	full := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/v1/nodes" {
			fmt.Fprintf(w, `{"nodes":[{"node":"n1","url":"ws://%s/v1/ws"},{"node":"n2","url":"ws://%s/v1/ws"}]}`, r.Host, other.Listener.Addr())
			return
		}
		refusals.Add(1)
		w.WriteHeader(http.StatusServiceUnavailable)
	}))
	defer full.Close()

	source := func(context.Context) (string, error) { return "token", nil }
	c, err := Open(t.Context(), Config{URL: full.URL, TokenSource: source, Store: NewMemoryStore(), Backoff: 10 * time.Millisecond})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	select {
	case path := <-reached:
		if path != "/v1/ws" {
			t.Errorf("the other node was asked for %s", path)
		}
	case <-time.After(20 * time.Second):
		t.Errorf("the client stays with the full node, after %d refusals", refusals.Load())
	}
}
