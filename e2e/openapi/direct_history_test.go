//go:build linux

package openapi

import (
	"fmt"
	"strings"
	"testing"

	"github.com/rookery-im/rookery/e2e/internal/harness"
)

// directHistory: a bot writes to a user, and the user and the backend read that.
func (w *walk) directHistory(t *testing.T) {
	const chat, backend = " /v1/conversations/bot/messages", "GET /v1/server/users/alice/conversations"
	w.Ask(t, 409, "GET"+chat, w.alice, "")
	defer func(was *harness.Server) { w.Server = was }(w.Server)
	w.Server = startWalkServer(t, "--shards", "2", "--history", "forever")
	key := w.Server.APIKey()
	w.Register(t, "alice")
	alice, ids := w.Login(t, "alice"), []string{harness.NewID(), harness.NewID(), harness.NewID()}
	w.Ask(t, 201, "PUT /v1/server/users/bot", key, "")
	for _, id := range ids {
		w.Ask(t, 200, "POST /v1/server/messages", key, fmt.Sprintf(`{"id":%q,"from":"bot","to":{"user":"alice"},"payload":"aGk="}`, id))
	}
	shows := func(call, token, want string) map[string]any {
		t.Helper()
		out := w.Ask(t, 200, call, token, "")
		for _, id := range ids {
			if strings.Contains(fmt.Sprint(out), id) != (id == want) {
				t.Errorf("%s: got %v, want only %q", call, out, want)
			}
		}
		return out
	}
	before := fmt.Sprint(shows("GET"+chat+"?limit=1", alice, ids[2])["before"])
	after := fmt.Sprint(shows("GET"+chat+"?limit=1&before="+before, alice, ids[1])["after"])
	shows("GET"+chat+"?after="+after, alice, ids[2])
	shows("GET"+chat+"?limit=1&around="+ids[0], alice, ids[0])
	shows("GET /v1/conversations", alice, ids[2])
	shows(backend, key, ids[2])
	shows(backend+"?details=true&unread=true", key, ids[2])
	shows(backend+"/bot/messages?limit=1", key, ids[2])
	for _, query := range []string{"limit=0", "limit=257", "before=", "after=" + after[1:], "around=1", "before=" + before + "&after=" + after} {
		w.Ask(t, 400, "GET"+chat+"?"+query, alice, "")
	}
	w.Ask(t, 400, "GET /v1/conversations/bob/messages?before="+before, alice, "")
	w.Ask(t, 404, "GET"+chat+"?around="+harness.NewID(), alice, "")
	w.Ask(t, 400, "DELETE"+chat+"?before="+before, alice, "")
	w.Ask(t, 204, "DELETE"+chat, alice, "")
	shows("GET"+chat, alice, "")
	shows("GET /v1/conversations", alice, "")
}
