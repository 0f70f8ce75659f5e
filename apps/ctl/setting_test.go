package ctl

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/rookery-im/rookery/transport/admin"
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

// A script that does not say --yes deletes nothing.
func TestAcceptingTheClockNeedsAYes(t *testing.T) {
	var accepted atomic.Int32
	node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		accepted.Add(1)
		w.WriteHeader(http.StatusNoContent)
	}))
	defer node.Close()
	for flag, want := range map[string]int32{"": 0, "--yes": 1} {
		err := run(t.Context(), &call{out: io.Discard}, strings.Fields("--admin "+node.URL+" clock accept "+flag))
		if got := accepted.Swap(0); got != want || (err == nil) != (want == 1) {
			t.Errorf("with %q: %d requests, %v", flag, got, err)
		}
	}
}

func TestChangedSettingsComeFirst(t *testing.T) {
	got := changedFirst([]admin.Setting{
		{Name: "shards", Value: "64", Source: "flag"}, {Name: "directory", Value: "false", Source: "default"},
		{Name: "registration", Value: "closed", Source: "cluster"},
	})
	if got[0].Name != "registration" || got[1].Name != "shards" || got[2].Name != "directory" {
		t.Errorf("the order is %v", got)
	}
}
