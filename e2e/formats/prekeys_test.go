package formats

import "testing"

// From level 6 on, a fixture holds prekeys. Of "one" to "four", the first was handed out before
// the last checkpoint and the second after it, and neither may come back.
func TestReleasedPrekeysOpen(t *testing.T) {
	t.Parallel()
	eachFixture(t, "testdata/*-level[6-9]-*.tar.gz", func(s *server, dir string) {
		bob, rupert := string(read(s.t, dir, "token")), s.login("rupert", 1)
		s.expect(bob, "GET /v1/users/rupert/identities", "",
			`"suite":"fixture","identity":"aWRlbnRpdHk=","registrationId":7,"certificate":"Y2VydGlmaWNhdGU="`)
		s.expect(rupert, "PUT /v1/prekeys", `{"prekeys":[{"kind":"curve","id":"one","key":"b25l"},{"kind":"curve","id":"two","key":"dHdv"}]}`, `"curve":2`)
		for _, want := range []string{`"id":"three","key":"dGhyZWU="`, `"id":"four","key":"Zm91cg=="`, `"id":"last","key":"bGFzdA==","lastResort":true`} {
			s.expect(bob, "POST /v1/users/rupert/prekeys/claim", "", want)
		}
		s.expect(rupert, "GET /v1/messages", "", `"prekeysLow":[1]`)
	})
}
