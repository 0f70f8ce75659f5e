package push

import (
	"io"
	"net/http"
	"net/http/httptest"
	"testing"
)

// A push relay may repeat the request, including the device's secret, in its response. The helper expect fails the test
// if an error contains the secret.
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
