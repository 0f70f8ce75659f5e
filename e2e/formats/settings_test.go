package formats

import (
	"net/http"
	"strings"
	"testing"
)

// The cluster's settings limit an image to 1 KiB, which the node's own configuration does not.
func TestStoredSettingsApply(t *testing.T) {
	t.Parallel()
	eachFixture(t, "testdata/*-settings-*.tar.gz", func(s *server, _ string) {
		status, text := s.call(s.login("sybil", 1), "POST /v1/media?type=image", strings.Repeat("x", 1025))
		if status != http.StatusRequestEntityTooLarge {
			s.t.Errorf("%d %s", status, text)
		}
	})
}
