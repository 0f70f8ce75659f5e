//go:build linux

package openapi

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/rookery-im/rookery/e2e/internal/harness"
)

// reports: a report reaches the webhook, the backend and ctl, and outlives both accounts and a crash.
func (w *walk) reports(t *testing.T) {
	defer func(was *harness.Server) { w.Server = was }(w.Server)
	hooks := harness.NewEventReceiver(t, 100)
	w.Server = startWalkServer(t, append(hooks.Flags, "--webhook-events", "report.created", "--shards", "2")...)
	s := w.Server
	key, tokens := s.APIKey(), s.People(2, "alice", "bob")
	report := func(status int, token, body string) string {
		t.Helper()
		return fmt.Sprint(w.Ask(t, status, "POST /v1/reports", token, body)["id"])
	}
	shows := func(got any, want ...string) {
		t.Helper()
		for _, text := range want {
			if !strings.Contains(fmt.Sprint(got), text) {
				t.Errorf("%s is not in %v", text, got)
			}
		}
	}
	body := `{"user":"bob","reason":"spam\u001b[2J","conversation":{"user":"bob"},"messages":[{"id":"` + harness.NewID() + `","kind":"TEXT","payload":"aGkH"}]}`
	id := report(201, tokens["alice/1"], body)
	shows(report(201, tokens["alice/2"], body), id)
	hooks.AwaitEvents(1)
	shows(hooks.Events(), "report.created", "not proof")
	large := `{"user":"nobody","conversation":"g_x","reason":"` + strings.Repeat("é", 1000) + `","messages":[{"id":"` + harness.NewID() + `","payload":"` + strings.Repeat("eHh4", 64<<10/3)
	second := report(201, tokens["bob/1"], large+`eA=="}]}`)
	report(413, tokens["bob/1"], large+`eHg="}]}`)
	report(400, tokens["bob/1"], body)
	s.Ctl("user", "unlink", "alice", "2", "--yes")
	s.Ctl("user", "ban", "bob")
	for _, token := range []string{tokens["alice/2"], tokens["bob/1"], key} {
		report(401, token, `{"user":"carol"}`)
	}
	w.Ask(t, 401, "GET /v1/server/reports", tokens["alice/1"], "")
	s.Ctl("user", "delete", "alice", "--yes")
	w.Ask(t, 204, "DELETE /v1/server/users/bob", key, "")
	s.Kill()
	s.Restart()

	page := w.Ask(t, 200, "GET /v1/server/reports?limit=1", key, "")
	shows(page, second, "end:false", "group:g_x")
	shows(w.Ask(t, 200, fmt.Sprint("GET /v1/server/reports?after=", page["next"]), key, ""), id, "end:true")
	w.Ask(t, 400, "GET /v1/server/reports?after=x", key, "")
	w.Ask(t, 404, "POST /v1/server/reports/1-x/resolve", key, "")
	w.Ask(t, 204, "POST /v1/server/reports/"+second+"/resolve", key, "")
	s.Ctl("report", "resolve", id)
	shows(s.CtlOutput("report", "list"), "no open reports")
	shows(s.CtlOutput("report", "list", "resolved"), "alice reports bob", `"spam\x1b[2J"`, `"hi\a"`, "not proof")
	w.audit(t, key)
}

// unaudited are the calls of the server API that leave no entry.
var unaudited = []string{
	"GET /users", "GET /users/{id}", "GET /groups", "GET /group-keys/{key}", "GET /groups/{group}", "GET /groups/{group}/members",
	"GET /groups/{group}/bans", "GET /groups/{group}/invites", "GET /users/{id}/purge",
	"GET /groups/{group}/receipts", "POST /messages", "POST /typing", "OPTIONS /uploads", "HEAD /uploads/{upload}", "PATCH /uploads/{upload}",
}

// audit: every other call of the server API is recorded, without secrets, and pages skip nothing.
func (w *walk) audit(t *testing.T, key string) {
	s, client := w.Server, w.Client()
	w.Ask(t, 201, "PUT /v1/server/users/carol", key, `{"password":"secret words"}`)
	w.Try(t, client, "DELETE /v1/server/groups/g_x/invites/secret", key, "")
	w.Try(t, client, "GET /v1/server/media?user=carol&name=secret", key, "")
	w.Try(t, client, "POST /v1/server/groups/g_x/members", key, `{"users":["dan","eve"]}`)
	s.CtlFails("", "key", "retire", key)
	want := map[string]bool{
		"secret": false, "spam": false, key: false, "users=alice bob": true, "users=dan eve": true, "done PUT /v1/users/{id}/ban id=bob": true,
		"done DELETE /v1/server/users/{id} id=bob": true, "refused DELETE /v1/keys/{id}": true, "as=carol": true, "GET /v1/reports": true,
	}
	for _, c := range w.Witness.Spec.Calls {
		if path, ok := strings.CutPrefix(c.Path, "/v1/server"); ok {
			w.Try(t, client, strings.Replace(w.line(c), "/alice", "/g_x", 1), key, "") // a refusal is recorded too
			want[c.Method+" "+c.Path+" "] = !slices.Contains(unaudited, c.Method+" "+path)
		}
	}
	harness.Eventually(t, "the audit log", func() error { // on a slow machine, entries take the way over the node's disk
		log := strings.ReplaceAll(strings.Join(strings.Fields(s.CtlOutput("audit", "--limit", "1000")), " "), "...}", "}")
		for text, recorded := range want {
			if strings.Contains(log, text) != recorded {
				return fmt.Errorf("%q: want %t in %s", text, recorded, log)
			}
		}
		var paged []struct{ ID string }
		var page struct {
			Entries []struct{ ID string }
			Next    string
			End     bool
		}
		for !page.End {
			if err := s.Ask("/v1/audit?limit=3&after="+page.Next, &page); err != nil {
				return err
			}
			paged = append(paged, page.Entries...)
		}
		if json.Unmarshal([]byte(s.CtlOutput("audit", "--limit", "1000", "--json")), &page) != nil || !slices.Equal(paged, page.Entries) {
			return fmt.Errorf("the pages have %v, want %v", paged, page.Entries)
		}
		return nil
	})
}
