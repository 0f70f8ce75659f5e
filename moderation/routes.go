package moderation

import (
	"net/http"
	"regexp"
	"slices"
	"strings"

	"github.com/rookery-im/rookery/internal/domain/ident"
	"github.com/rookery-im/rookery/internal/domain/limits"
)

// unaudited are the routes that the audit log leaves out. It records every other route of the
// admin API and the server API, so a new one needs no change here.
var unaudited = []string{
	// Monitoring and load tests.
	"GET /metrics", "GET /healthz", "GET /readyz", "GET /servingz", "POST /debug/gc",
	"/debug/pprof/", "/debug/pprof/cmdline", "/debug/pprof/profile", "/debug/pprof/symbol", "/debug/pprof/trace",
	// The debug archive. It must be available even while the shard that stores the audit log is down.
	"GET /v1/debug",
	// Reads that show no message, file or secret.
	"GET /v1/about", "GET /v1/overview", "GET /v1/status", "GET /v1/upgrade", "GET /v1/settings", "GET /v1/keys", "GET /v1/api-keys",
	"GET /v1/webhooks/failed", "GET /v1/audit", "GET /v1/takedowns", "GET /v1/users", "GET /v1/users/{id}",
	"GET /v1/server/users", "GET /v1/server/users/{id}", "GET /v1/server/groups", "GET /v1/server/group-keys/{key...}",
	"GET /v1/actors:top", "GET /v1/actors:quarantined", "GET /v1/actors/{id}", "GET /v1/connections",
	"GET /v1/usage", "GET /v1/users/{id}/purge", "GET /v1/server/users/{id}/purge",
	"GET /v1/server/groups/{group}", "GET /v1/server/groups/{group}/members", "GET /v1/server/groups/{group}/receipts",
	"GET /v1/server/groups/{group}/bans", "GET /v1/server/groups/{group}/invites",
	// The message path, and the parts of an upload whose start is recorded.
	"POST /v1/server/messages", "POST /v1/server/typing",
	"OPTIONS /v1/server/uploads", "HEAD /v1/server/uploads/{upload}", "PATCH /v1/server/uploads/{upload}",
}

// Audited reports whether the calls of a route are recorded.
func Audited(pattern string) bool { return !slices.Contains(unaudited, pattern) }

var wildcard = regexp.MustCompile(`\{(\w+)`)

// targetOf returns the ids in a request's path, and its options. It takes only names that it
// knows, because others may hold a secret, as an invitation's code does.
func targetOf(r *http.Request) map[string]string {
	const keyIDMax = 36
	target := map[string]string{}
	for _, m := range wildcard.FindAllStringSubmatch(r.Pattern, -1) {
		if !slices.Contains([]string{"id", "user", "device", "group", "key", "conversation", "message", "node", "name"}, m[1]) {
			continue
		}
		value := r.PathValue(m[1])
		_, isKey := ident.APIKeyID(strings.TrimSpace(value))
		if isKey || len(value) > limits.AuditValue || len(value) > keyIDMax && strings.HasSuffix(r.Pattern, "keys/{id}") {
			value = value[:4] + "..." // a key or a token may have been pasted where an id belongs
		}
		if m[1] != "key" {
			value = strings.TrimPrefix(value, "user:")
		}
		target[m[1]] = value
	}
	query := r.URL.Query()
	for _, option := range []string{"force", "yes", "ban", "media", "idOnly", "olderChanges"} {
		if query.Get(option) == "true" {
			target[option] = "true"
		}
	}
	return target
}
