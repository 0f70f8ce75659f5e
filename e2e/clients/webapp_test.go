//go:build linux

package clients

import (
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/rookery-im/rookery/e2e/internal/harness"
)

// The address that a node prints opens the app, unless the operator turns that off.
func TestWebAppIsServed(t *testing.T) {
	t.Parallel()
	get := func(s *harness.Server, path string) string {
		t.Helper()
		response, err := http.Get("http://" + s.Address + path)
		if err != nil {
			t.Fatal(err)
		}
		defer response.Body.Close()
		if _, err := io.Copy(io.Discard, response.Body); err != nil {
			t.Fatal(err)
		}
		return fmt.Sprintln(response.StatusCode, response.Header.Get("Content-Type"), response.Header.Get("Content-Security-Policy"))
	}
	s := harness.StartServer(t, "--media-public-url", "https://cdn.example.org/files")
	if got := get(s, "/"); !strings.HasPrefix(got, "200 text/html") || !strings.Contains(got, "connect-src 'self' blob: https://cdn.example.org;") {
		t.Errorf("/ gives %s", got)
	}
	if got := get(s, "/v1/nothing"); !strings.HasPrefix(got, "404 application/problem+json") {
		t.Errorf("an unknown call gives %s", got)
	}
	if got := get(harness.StartServer(t, "--web-app=false"), "/"); !strings.HasPrefix(got, "404 application/problem+json") {
		t.Errorf("with the app off, / gives %s", got)
	}
}
