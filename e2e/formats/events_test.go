package formats

import (
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/rookery-im/rookery/internal/testing/waittest"
)

// The node finds the two events, and the erasure that its next pass applies to the first.
func TestErasuresOfEventsOpen(t *testing.T) {
	t.Parallel()
	s := start(t, unpack(t, "testdata/events/level13.tar.gz"))
	want := []string{`rookery_jobs_queued{queue="webhook"} 2`, `rookery_jobs_queued{queue="webhook_erasure"} 1`}
	waittest.Until(t, "the metrics count the events and the erasure", func() bool {
		request, err := http.NewRequestWithContext(t.Context(), http.MethodGet, "http://"+s.AdminAddr()+"/metrics", nil)
		check(t, err)
		request.Close = true
		response, err := http.DefaultClient.Do(request)
		check(t, err)
		text, err := io.ReadAll(response.Body)
		check(t, err)
		check(t, response.Body.Close())
		return strings.Contains(string(text), want[0]) && strings.Contains(string(text), want[1])
	})
}
