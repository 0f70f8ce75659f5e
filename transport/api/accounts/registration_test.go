package accounts

import (
	"bufio"
	"net/http"
	"strings"
	"testing"
)

// nginx with nothing but proxy_pass adds no header, and must not open a private node to everybody.
func TestALocalNodeRecognizesAProxy(t *testing.T) {
	for head, want := range map[string]Mode{
		"HTTP/1.1\nHost: 127.0.0.1:8080":                 Open,
		"HTTP/1.1\nHost: [::1]:8080":                     Open,
		"HTTP/1.1\nHost: LocalHost":                      Open,
		"HTTP/1.1\nHost: chat.localhost:8080":            Open,
		"HTTP/1.0\nHost: 127.0.0.1:8080":                 Invite,
		"HTTP/1.1\nHost: chat.example.org":               Invite,
		"HTTP/1.1\nHost: notlocalhost":                   Invite,
		"HTTP/1.1\nHost: 127.0.0.1:8080\nVia: 1.1 Caddy": Invite,
	} {
		r, err := http.ReadRequest(bufio.NewReader(strings.NewReader("POST /v1/users " + head + "\n\n")))
		if err != nil {
			t.Fatal(err)
		}
		if got := Local.of(r); got != want {
			t.Errorf("%q: the mode is %s, want %s", head, got, want)
		}
	}
}
