package settings

import (
	"maps"
	"strings"
	"testing"
)

// Nodes differ only if their settings mean different things, and only in what their roles use.
func TestSharedSettings(t *testing.T) {
	shared := func(flags string) map[string]string {
		e, err := Load(strings.Fields(flags), nil)
		if err != nil {
			t.Fatal(err)
		}
		return e.Shared()
	}
	one := shared("--time-to-live 2d --cors-origin https://a,https://b --zone a")
	if two := shared("--time-to-live 48h --cors-origin https://b,https://a --zone b"); !maps.Equal(one, two) {
		t.Errorf("%v differs from %v", one, two)
	}
	if value, ok := shared("--roles data")["registration"]; ok {
		t.Errorf("a node without clients reports registration %s", value)
	}
	if value := shared("--issuer https://a/?key=hidden --issuer-keys https://a/keys")["issuer"]; !strings.HasPrefix(value, "sha256:") {
		t.Errorf("a URL with a query is sent as %s", value)
	}
}
