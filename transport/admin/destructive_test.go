package admin

import (
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/rookery-im/rookery/transport/internal/destructive"
)

// harmless are the writes that delete, remove and ban nothing.
var harmless = strings.Fields(`
	/debug/gc /v1/users:bulk /v1/invites /v1/keys /v1/api-keys /v1/join-tokens /v1/drain /v1/clock:accept /v1/users/{id}/trace
	/v1/nodes/{node}/cancel-removal /v1/upgrade:finalize /v1/backup /v1/backup:confirm /v1/reports/{id}/resolve /v1/webhooks/failed:retry`)

// writeRoutes finds the patterns in the source, because only a running node registers them all.
func writeRoutes(t *testing.T) (patterns []string) {
	own, _ := filepath.Glob("*.go")
	nodes, _ := filepath.Glob("../../node/*.go")
	for _, name := range slices.Concat(own, nodes) {
		source, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		for _, quoted := range regexp.MustCompile(`"(POST|PUT|PATCH|DELETE) /[^" ]+"`).FindAllString(string(source), -1) {
			if !strings.HasSuffix(name, "_test.go") {
				patterns = append(patterns, strings.Trim(quoted, `"`))
			}
		}
	}
	return slices.Compact(slices.Sorted(slices.Values(patterns)))
}

// Each route either destroys nothing, or refuses what it would ignore before its handler runs.
func TestDestructiveCallsIgnoreNothing(t *testing.T) {
	patterns := writeRoutes(t)
	if !slices.Contains(patterns, "DELETE /v1/api-keys/{id}") {
		t.Fatalf("the routes of package node are missing from %v", patterns)
	}
	for _, pattern := range patterns {
		method, path, _ := strings.Cut(pattern, " ")
		if !destructive.Is(pattern) {
			if !slices.Contains(harmless, path) {
				t.Errorf("%s: if it deletes, removes or bans, add it to package destructive; otherwise list it as harmless", pattern)
			}
			continue
		}

		a, inputs := New(Config{Metrics: prometheus.NewRegistry()}), destructiveInputs[pattern]
		a.Handle(pattern, http.StatusNoContent, func(*http.Request) (any, error) { return nil, nil })
		expect := func(query, body string, status int, cause string) {
			w := httptest.NewRecorder()
			a.ServeHTTP(w, httptest.NewRequest(method, strings.NewReplacer("{", "", "}", "").Replace(path)+query, strings.NewReader(body)))
			if w.Code != status || !strings.Contains(w.Body.String(), cause) {
				t.Errorf("%s%s with %q: %d %s", pattern, query, body, w.Code, w.Body)
			}
		}
		expect("", "", http.StatusNoContent, "")
		expect("", "{}\n", http.StatusNoContent, "")
		expect("?dryRun=true", "", http.StatusBadRequest, "dryRun")
		if !inputs.Body {
			expect("", `{"dryRun":true}`, http.StatusBadRequest, "dryRun")
		}
		for _, flag := range inputs.Flags {
			expect("?"+flag+"=true", "", http.StatusNoContent, "")
			expect("?"+flag+"=1", "", http.StatusBadRequest, flag+": must be true or false")
		}
	}
}
