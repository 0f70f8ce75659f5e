package admin

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

// The command line is collected with profiles, and so ends up in bug reports.
func TestCommandLineHidesTheSecretsOfURLs(t *testing.T) {
	given := "rookery --webhook-url https://u:secret@h/e?code=secret --webhook-url=https://u:secret@h/secret0123456789 --shards=4"
	want := "rookery --webhook-url https://(hidden)@h/e?(hidden) --webhook-url=https://(hidden)@h/(hidden) --shards=4"
	w := httptest.NewRecorder()
	commandLine(strings.Fields(given))(w, httptest.NewRequest(http.MethodGet, "/", nil))
	if got := w.Body.String(); got != strings.ReplaceAll(want, " ", "\x00") {
		t.Errorf("got %q", got)
	}
}
