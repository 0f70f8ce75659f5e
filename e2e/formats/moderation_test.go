package formats

import (
	"net/http"
	"regexp"
	"strings"
	"testing"
)

// The rows of one set of users are in Badger, and those of another in the log.
// TestReleasedReportsAndRewritesOpen in e2e/upgrade checks the rows that expire.
func TestModerationOpens(t *testing.T) {
	t.Parallel()
	const hidden, rewritten = `"aGlkZGVu"`, `"Kioq"`
	eachFixture(t, "testdata/*-moderation-*.tar.gz", func(s *server, _ string) {
		for _, in := range []string{"badger", "log"} {
			owner, member := s.login(in+"-owner", 1), s.login(in+"-member", 1)
			group := string(regexp.MustCompile(`g_[^"]+`).Find(s.expect(owner, "GET /v1/groups", "")))
			s.expect(owner, "GET /v1/groups/"+group+"/bans", "", in+"-outsider")
			status, text := s.call(member, "PUT /v1/groups/"+group+"/members/"+in+"-outsider", "")
			if status != http.StatusForbidden || !strings.Contains(string(text), `"banned"`) {
				s.t.Errorf("adding %s-outsider: %d %s", in, status, text)
			}
			s.expect(member, "GET /v1/users/"+in+"-member", "", `"groups":"NOBODY"`)
			s.expect(member, "GET /v1/contacts", "", in+"-outsider")

			for ofOwner, ofMember := range map[string]string{group: group, in + "-member": in + "-owner"} {
				s.expect(owner, "GET /v1/conversations/"+ofOwner+"/messages", "", rewritten, hidden)
				if page := s.expect(member, "GET /v1/conversations/"+ofMember+"/messages", "", rewritten); strings.Contains(string(page), hidden) {
					s.t.Errorf("%s-member sees the message that it has deleted: %s", in, page)
				}
			}
		}
	})
}
