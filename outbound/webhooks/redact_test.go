package webhooks

import (
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/rookery-im/rookery/internal/domain/hook"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// A broken backend may repeat a user's message in any part of its response. Errors appear in the log, the status and
// the job queue, so they must not quote the response.
func TestErrorsQuoteNoResponse(t *testing.T) {
	const canary, ok = "4711000", "HTTP/1.1 200 OK\r\n"
	for _, response := range []string{
		canary + "\r\n\r\n",
		"HTTP/1.1 " + canary + "\r\n\r\n",
		ok + canary + "\r\n\r\n",
		ok + "Content-Length: x" + canary + "\r\n\r\n",
		ok + "Transfer-Encoding: " + canary + "\r\n\r\n",
		ok + "Transfer-Encoding: chunked\r\n\r\n0\r\n" + canary + "\r\n\r\n",
		ok + "\r\n" + `{"allow":true,"payload":[` + canary + `]}`,
	} {
		s, backend := newSender(t, func(w http.ResponseWriter, r *http.Request) {
			_, _ = io.Copy(io.Discard, r.Body)
			conn, _, _ := http.NewResponseController(w).Hijack()
			defer conn.Close()
			_, _ = io.WriteString(conn, response)
		})
		h := s.BeforeSend(BeforeSendConfig{URL: backend.URL, Timeout: time.Minute}, prometheus.NewRegistry())
		_, hookErr := h.call(envelope{})
		h.Close()
		if hookErr == nil {
			t.Errorf("%q is a verdict", response)
		}

		event := jobOf(t, hook.Type(1), &storepb.WebhookEvent{})
		for _, err := range []error{hookErr, s.Send(t.Context(), event).Err, Try(t.Context(), backend.URL)} {
			if err != nil && strings.Contains(err.Error(), canary) {
				t.Errorf("the error quotes the response: %v", err)
			}
		}
	}
}
