package formats

import (
	"encoding/json"
	"fmt"
	"net/http"
	"testing"
)

// From level 3 on, a fixture holds a channel, a reserved name, a refresh token and a ban.
func TestReleasedChannelsAndAccountsOpen(t *testing.T) {
	t.Parallel()
	eachFixture(t, "testdata/*-level[3-9]-*.tar.gz", func(s *server, dir string) {
		var ivan struct{ Token string }
		check(s.t, json.Unmarshal(s.expect("", "POST /v1/tokens", fmt.Sprintf(`{"refreshToken":%q}`, read(s.t, dir, "refresh"))), &ivan))

		var list struct{ Groups []struct{ Group string } }
		check(s.t, json.Unmarshal(s.expect(ivan.Token, "GET /v1/groups", "", `"type":"CHANNEL"`, `"name":"News"`), &list))
		posts := "GET /v1/groups/" + list.Groups[0].Group + "/messages"
		s.expect(ivan.Token, posts, "", `"cG9zdGVkIGluIEJhZGdlcg=="`, `"cG9zdGVkIGluIHRoZSBsb2c="`) // posted in Badger, and in the log

		s.expectStatus(http.StatusConflict, "/v1/users", `{"user":"heidi","name":"twin","password":"correct horse"}`)
		s.expectStatus(http.StatusUnauthorized, "/v1/devices", `{"user":"judy","password":"correct horse","deviceName":"tablet"}`)
	})
}

// expectStatus makes a POST without a token.
func (s *server) expectStatus(want int, path, body string) {
	s.t.Helper()
	if status, text := s.call("", "POST "+path, body); status != want {
		s.t.Errorf("POST %s: %d %s, want %d", path, status, text, want)
	}
}
