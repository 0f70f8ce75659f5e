package formats

import (
	"archive/zip"
	"bytes"
	"encoding/base64"
	"fmt"
	"io/fs"
	"net/http"
	"strings"
	"testing"
)

// The rows of one set of users are in Badger, and those of another in the log.
// TestReleasedVerdictsOpen in e2e/upgrade checks the reports, which expire.
func TestPurgesAndEvictionsOpen(t *testing.T) {
	t.Parallel()
	eachFixture(t, "testdata/*-purges-*.tar.gz", func(s *server, dir string) {
		key := strings.TrimSpace(string(read(s.t, dir, "apikey")))
		evicted := strings.Fields(string(read(s.t, dir, "evicted")))
		for i, in := range []string{"badger", "log"} {
			s.expect(key, "GET /v1/server/users/"+in+"-spammer/purge", "", `"state":"DONE"`, `"removed":1`)
			s.expect(key, "GET /v1/server/users/"+in+"-suspended", "", `"banned":true`, `"bannedUntil":"2999-01-01T00:00:00Z"`)

			s.expect(s.login(in+"-crowded", 3), "GET /v1/devices", "", `"device":2,"name":"Kitchen"`)
			status, text := s.call("", "POST /v1/tokens?reportLost=true", fmt.Sprintf(`{"refreshToken":%q}`, evicted[i]))
			if status != http.StatusUnauthorized || !bytes.Contains(text, []byte(`"device_lost"`)) {
				s.t.Errorf("the evicted device of %s-crowded: %d %s", in, status, text)
			}

			seller, buyer := s.login(in+"-seller", 1), s.login(in+"-buyer", 1)
			s.expectPayloads(buyer, "/v1/conversations/"+in+"-spammer/messages", map[string]bool{"spam": false, `{"delete":{}}`: true})
			s.expectOffer(seller, in+"-buyer")
			s.expectOffer(buyer, in+"-seller")
			s.expectPayloads(seller, "/v1/messages", map[string]bool{removedReaction: false, `{"reaction":{}}`: true})

			// Only the seller's row of the channel leads to this post.
			s.expectExported(seller, "posted by a former admin")
		}
	})
}

const removedReaction = `{"reaction":{"emoji":"rude"}}`

// expectOffer checks a custom message that was replaced whole, and whose text was edited after that.
func (s *server) expectOffer(token, peer string) {
	s.t.Helper()
	s.expectPayloads(token, "/v1/conversations/"+peer+"/messages", map[string]bool{
		`{"edit":{"text":"withdrawn","custom":{"type":"closed"}}}`: true,
		`{"edit":{"text":"sold"}}`:                                 true,
		removedReaction:                                            false,
	})
	s.expectPayloads(token, "/v1/conversations", map[string]bool{`{"custom":{"text":"sold","type":"closed"}}`: true})
}

// expectPayloads checks which payloads the answer to a GET has, and which it lacks.
func (s *server) expectPayloads(token, path string, want map[string]bool) {
	s.t.Helper()
	page := string(s.expect(token, "GET "+path, ""))
	for payload, wanted := range want {
		if has := strings.Contains(page, `"`+base64.StdEncoding.EncodeToString([]byte(payload))+`"`); has != wanted {
			s.t.Errorf("%s has %s: %t, want %t: %s", path, payload, has, wanted, page)
		}
	}
}

// expectExported checks that a history in the user's export has a text.
func (s *server) expectExported(token, text string) {
	s.t.Helper()
	_, body := s.call(token, "GET /v1/export", "")
	archive, err := zip.NewReader(bytes.NewReader(body), int64(len(body)))
	check(s.t, err)
	for _, f := range archive.File {
		data, err := fs.ReadFile(archive, f.Name)
		if check(s.t, err); strings.HasPrefix(f.Name, "history/") && bytes.Contains(data, []byte(text)) {
			return
		}
	}
	s.t.Errorf("the export lacks %q", text)
}
