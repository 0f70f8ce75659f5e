package api

import (
	"net/http"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/rookery-im/rookery/internal/domain/overload"
)

// Under overload a send is refused before it costs an actor anything, and an ack is not.
func TestOverloadRefusesOnlySends(t *testing.T) {
	var l overload.Limiter
	later := time.Now().Add(time.Hour) // the limit gains no tokens until then
	l.Adjust(later, overload.Signal{Delay: time.Second, Limit: overload.Direct})
	for i := range 100 {
		l.Admit(later, overload.Send{From: strconv.Itoa(i), To: "bob"})
	}
	w := newWorld(t, func(c *Config) { c.Overload = &l })
	got := w.do("POST", "/v1/messages", `{"id":"01935b3e-0000-7000-8000-000000000001","to":{"user":"bob"},"kind":"TEXT","payload":"aGk="}`)
	if got.Code != http.StatusServiceUnavailable || got.Header().Get("Retry-After") == "" ||
		!strings.Contains(got.Body.String(), `"reason":"overloaded","retryable":true`) || len(w.asked) > 0 {
		t.Errorf("a send: %d %s, after asking %v", got.Code, got.Body, w.asked)
	}
	if got := w.do("POST", "/v1/messages/ack", `{"seq":"1"}`); got.Code >= 300 {
		t.Errorf("an ack: %d %s", got.Code, got.Body)
	}
}
