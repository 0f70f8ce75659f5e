package formats

import (
	"bytes"
	"encoding/json"
	"path/filepath"
	"testing"
)

// From level 5 on, a fixture holds an API key, its users and a mute. TestReleasedJobsRun in e2e/upgrade
// checks its webhook jobs, which expire, and its push target.
func TestReleasedBackendsOpen(t *testing.T) {
	t.Parallel()
	eachFixture(t, "testdata/*-level[5-9]-*.tar.gz", func(s *server, dir string) {
		key := string(bytes.TrimSpace(read(s.t, dir, "apikey")))
		s.expect(key, "GET /v1/server/users/olga", "", `"name":"Made by a backend"`)
		var nina struct{ Token string }
		check(s.t, json.Unmarshal(s.expect(key, "POST /v1/server/users/nina/devices/1/tokens", ""), &nina))
		s.expectMailbox(nina.Token, "olga 1: waits in Badger", "olga 2: waits in the log")
		s.expect(nina.Token, "GET /v1/conversations", "", `"user":"olga"`, `"unread":2`, `"muted":true`)
	})
}

// eachFixture runs a node on each archive that matches.
func eachFixture(t *testing.T, pattern string, test func(s *server, dir string)) {
	t.Helper()
	for _, archive := range fixtures(t, pattern) {
		t.Run(filepath.Base(archive), func(t *testing.T) {
			t.Parallel()
			dir := unpack(t, archive)
			test(start(t, dir), dir)
		})
	}
}
