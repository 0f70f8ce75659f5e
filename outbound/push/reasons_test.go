package push

import (
	"io"
	"net/http"
	"net/http/httptest"
	"testing"
)

// A relay may repeat the request in its response. expect fails if an error shows the secret.
func TestErrorsQuoteNoResponse(t *testing.T) {
	expect(t, "an unknown reason", answer{status: http.StatusBadRequest}.result(secret), Refused, 0)

	relay := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		conn, _, _ := http.NewResponseController(w).Hijack()
		defer conn.Close()
		_, _ = io.WriteString(conn, secret+"\r\n\r\n")
	}))
	defer relay.Close()
	_, err := relay.Client().Get(relay.URL) //nolint:bodyclose // there is no response
	expect(t, "not HTTP", unanswered(err), Retry, 0)
}
