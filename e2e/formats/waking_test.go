package formats

import (
	"fmt"
	"testing"
)

// Most of Victor's backlog is behind a summary, and Uma's first id is in a row that a new id skips.
func TestSummarizedBacklogOpens(t *testing.T) {
	t.Parallel()
	eachFixture(t, "testdata/*-waking-*.tar.gz", func(s *server, _ string) {
		uma := s.login("uma", 1)
		s.expect(uma, "POST /v1/messages", message("victor", 1), `"duplicate":true`, `"order":"1"`)
		s.expect(uma, "POST /v1/messages", message("victor", 11), `"order":"11"`)
		var want []string
		for n := 1; n <= 10; n++ {
			want = append(want, fmt.Sprintf("uma %d: backlog %[1]d", n))
		}
		s.expectMailbox(s.login("victor", 1), append(want, "uma 11: new")...)
	})
}
