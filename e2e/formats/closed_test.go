package formats

import (
	"encoding/json"
	"net/http"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/rookery-im/rookery/node"
	"github.com/rookery-im/rookery/node/restore"
)

// A closed group stays closed and readable, also after a restore into another number of shards.
func TestClosedGroupOpens(t *testing.T) {
	t.Parallel()
	dir, restored := unpack(t, "testdata/closed/level13.tar.gz"), t.TempDir()
	key := strings.TrimSpace(string(read(t, dir, "apikey")))
	survivors, err := restore.OpenSurvivors([]string{filepath.Join(dir, "data")})
	check(t, err)
	_, err = restore.Options{Shards: 3}.Build(t.Context(), filepath.Join(restored, "data"), time.Now, survivors.CopyTo)
	check(t, err)
	check(t, survivors.Close())

	for _, dir := range []string{dir, restored} {
		s := start(t, dir, func(c *node.Config) { c.History = node.HistoryForever })
		var order struct{ Group string }
		check(t, json.Unmarshal(s.expect(key, "PUT /v1/server/group-keys/order:1", `{"owner":"alice"}`, `"closed":true`), &order))
		s.expectClosed(key, order.Group)
		s.expectErasure(key, order.Group)
	}
}

func (s *server) expectClosed(key, group string) {
	s.t.Helper()
	var carol struct{ Token string }
	check(s.t, json.Unmarshal(s.expect(key, "POST /v1/server/users/carol/devices", "{}"), &carol))
	s.await(s.login("alice", 1), "/v1/messages", `"deleted":{},"closed":true`)

	for _, token := range []string{s.login("alice", 1), carol.Token} {
		s.expect(token, "GET /v1/groups", "", `"groups":[]`)
		s.expect(token, "GET /v1/conversations", "", `"conversations":[]`)
		s.expect(token, "GET /v1/groups/"+group, "", `"closed":true`, `"name":"Pizza"`, `"data":{"order":1}`, `"memberCount":3`)
		s.expect(token, "GET /v1/groups/"+group+"/members", "", `"user":"bob"`)
		s.expect(token, "GET /v1/conversations/"+group+"/messages", "", `"closed":true`)
		s.expectExported(token, "by bob")

		send := `{"id":"01935b3e-6f2c-7a4e-9d1b-000000000009","to":{"group":"` + group + `"},"payload":"aGk="}`
		if status, text := s.call(token, "POST /v1/messages", send); status != http.StatusForbidden || !strings.Contains(string(text), "group_closed") {
			s.t.Errorf("a send: %d %s", status, text)
		}
	}
}

// expectErasure erases Bob with one call, which may be repeated.
func (s *server) expectErasure(key, group string) {
	s.t.Helper()
	alice, bob := s.login("alice", 1), s.login("bob", 1)
	for range 2 {
		if status, text := s.call(key, "DELETE /v1/server/users/bob?purge=true", ""); status != http.StatusNoContent {
			s.t.Fatalf("the erasure: %d %s", status, text)
		}
	}
	if status, text := s.call(bob, "GET /v1/messages", ""); status != http.StatusUnauthorized || !strings.Contains(string(text), "the account is deleted") {
		s.t.Errorf("bob is told %d %s", status, text)
	}

	s.await(key, "/v1/server/users/bob/purge", `"DONE"`)
	s.expectPayloads(alice, "/v1/conversations/"+group+"/messages", map[string]bool{"by alice": true, "by bob": false})
	s.await(alice, "/v1/messages", `"removedBy":"*"`)
}
