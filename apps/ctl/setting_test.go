package ctl

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

// Only a typed yes or --yes confirms a change that deletes, and the question says what.
func TestSettingAsksBeforeItDeletes(t *testing.T) {
	node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.RawQuery != "yes=true" {
			w.WriteHeader(http.StatusPreconditionRequired)
		}
		fmt.Fprint(w, `{"error":"it deletes all; confirm"}`)
	}))
	defer node.Close()
	for _, c := range []struct {
		flag     string
		terminal io.Reader
		changed  bool
	}{{"", strings.NewReader("y\n"), true}, {"", strings.NewReader("\n"), false}, {"", nil, false}, {"--yes", nil, true}} {
		var prompt strings.Builder
		err := run(t.Context(), &call{out: io.Discard, prompt: &prompt, terminal: c.terminal}, strings.Fields("--admin "+node.URL+" setting set history off "+c.flag))
		if (err == nil) != c.changed || strings.Contains(prompt.String(), "it deletes all.") != (c.terminal != nil) {
			t.Errorf("%+v: %v, %q", c, err, &prompt)
		}
	}
}
