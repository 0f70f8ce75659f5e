package admin

import (
	"context"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/rookery-im/rookery/internal/domain/fault"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
)

// refusingMedia counts and refuses the first step of each deletion.
type refusingMedia struct {
	Media
	calls atomic.Int32
}

func (m *refusingMedia) BanAndDeleteUploads(context.Context, string) *nodepb.Fault {
	m.calls.Add(1)
	return &nodepb.Fault{Code: string(fault.RateLimited)}
}

func listOf(users int) string {
	return `{"users":[` + strings.Repeat(`"bench-0123abcd-199999",`, users-1) + `"bench-0123abcd-0"]}`
}

// A list with a real user or any group deletes nothing. A later failure is a 503, which the audit log records as "unknown".
func TestDropDeletesOnlyBenchUsers(t *testing.T) {
	for _, c := range []struct {
		body          string
		status, tried int
	}{
		{`{"users":["bench-0123abcd-0","alice"]}`, 400, 0},
		{`{"users":["bench-press"]}`, 400, 0},
		{`{"users":["bench-0123abcd-0"],"groups":["g_jro3vamuw6kqey2fkdup5iqd7b"]}`, 400, 0},
		{`{"users":[]}`, 204, 0},
		{`{"users":["bench-0123abcd-0"]}`, 503, 1},
		{listOf(250_000), 503, benchAtOnce},
		{listOf(500_000), 413, 0},
	} {
		media := &refusingMedia{}
		a := New(Config{Metrics: prometheus.NewRegistry()})
		a.HandleUsers(Accounts{Tokens: readyTokens{}, Media: media})
		w := httptest.NewRecorder()
		Guard(a, nil, nil).ServeHTTP(w, httptest.NewRequestWithContext(t.Context(), "POST", "http://127.0.0.1/v1/bench-users:drop", strings.NewReader(c.body)))
		if tried := int(media.calls.Load()); w.Code != c.status || tried != c.tried {
			t.Errorf("%.80s: %d %s after %d deletions", c.body, w.Code, w.Body, tried)
		}
	}
}
