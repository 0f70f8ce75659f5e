package formats

import (
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/google/uuid"
)

// From level 8 on, a fixture holds two vaults and an encrypted group. Trent's keys raised the
// group's epoch once before the last checkpoint, and once after it.
func TestReleasedVaultsAndEpochsOpen(t *testing.T) {
	t.Parallel()
	eachFixture(t, "testdata/*-level[8-9]-*.tar.gz", func(s *server, _ string) {
		sybil, trent := s.login("sybil", 1), s.login("trent", 1)
		var vault struct{ Media []string }
		check(s.t, json.Unmarshal(s.expect(sybil, "GET /v1/vault", "", `"header":"aW4gQmFkZ2Vy"`, `"media":["m_`), &vault))
		s.expect(sybil, "GET /v1/media/"+strings.Join(vault.Media, ""), "", `{"kept":"by the vault"}`)
		s.expect(trent, "GET /v1/vault", "", `"header":"aW4gdGhlIGxvZw=="`)

		var list struct{ Groups []struct{ Group string } }
		check(s.t, json.Unmarshal(s.expect(sybil, "GET /v1/groups", "", `"encrypted":true,"epoch":"5"`), &list))
		for _, g := range list.Groups {
			s.expect(sybil, "GET /v1/groups/"+g.Group+"/members", "", `"role":"OWNER","epoch":"3"`, `"role":"MEMBER","epoch":"5"`)
			for epoch, want := range map[int]int{4: http.StatusConflict, 5: http.StatusOK} {
				body := fmt.Sprintf(`{"id":%q,"to":{"group":%q},"epoch":%d}`, uuid.NewString(), g.Group, epoch)
				if status, text := s.call(sybil, "POST /v1/messages", body); status != want {
					s.t.Errorf("a send with epoch %d: %d %s", epoch, status, text)
				}
			}
		}
		s.expect(sybil, "GET /v1/messages", "", `"by":"trent","deliveredUpTo":"1"`)
		s.expect(trent, "GET /v1/messages", "", `"certificateReplaced":[1]`)
	})
}
