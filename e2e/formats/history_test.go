package formats

import (
	"encoding/base64"
	"regexp"
	"testing"
)

// History opens from Badger and from the log, on a node that lacks the setting.
func TestHistoryOpens(t *testing.T) {
	t.Parallel()
	payload := func(text string) string { return base64.StdEncoding.EncodeToString([]byte(text)) }
	eachFixture(t, "testdata/*-history-*.tar.gz", func(s *server, _ string) {
		for user, peer := range map[string]string{"zack": "zoe", "zoe": "zack"} {
			token := s.login(user, 1)
			group := regexp.MustCompile(`g_[^"]+`).Find(s.expect(token, "GET /v1/groups", "", `"pastVisible":true`))
			s.expect(token, "GET /v1/conversations/"+string(group)+"/messages", "", payload("kept in Badger"), payload("kept in the log"))
			s.expect(token, "GET /v1/conversations/"+peer+"/messages?around=01935b3e-6f2c-7a4e-9d1b-000000000001", "",
				payload(`{"edit":{"text":"edited"}}`), payload("kept in the log"))
		}
	})
}
