package formats

import (
	"bytes"
	"fmt"
	"net/http"
	"regexp"
	"testing"

	"github.com/rookery-im/rookery/internal/testing/waittest"
)

// Each channel has a former subscriber, and has removed eight of its nine posts. The one in the log
// was killed before it had passed on all of those removals.
func TestFormerSubscribersOpen(t *testing.T) {
	t.Parallel()
	eachFixture(t, "testdata/*-former-*.tar.gz", func(s *server, _ string) {
		for _, in := range []string{"badger", "log"} {
			former := s.login(in+"-former", 1)
			s.awaitRemovals(former, 8)
			author := s.login(in+"-author", 1)
			channel := string(regexp.MustCompile(`g_[^"]+`).Find(s.expect(author, "GET /v1/groups", "")))
			for _, path := range []string{
				"conversations/" + channel + "/messages/01935b3e-6f2c-7a4e-9d1b-000000000009",
				"groups/" + channel + "/members/" + in + "-reader",
			} {
				if status, text := s.call(author, "DELETE /v1/"+path, ""); status != http.StatusNoContent {
					s.t.Fatalf("DELETE %s: %d %s", path, status, text)
				}
			}
			s.awaitRemovals(former, 9)
			s.awaitRemovals(s.login(in+"-reader", 1), 9)
		}
	})
}

func (s *server) awaitRemovals(token string, want int) {
	s.t.Helper()
	waittest.For(s.t, "the removals arrive", func() error {
		if got := bytes.Count(s.expect(token, "GET /v1/messages", ""), []byte(`"removedBy"`)); got != want {
			return fmt.Errorf("the mailbox has %d, want %d", got, want)
		}
		return nil
	})
}
