package api

import (
	"bytes"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"regexp"
	"strings"
	"testing"

	"github.com/rookery-im/rookery/internal/domain/fault"
	"github.com/rookery-im/rookery/transport/ws"
)

// A refused preflight names the setting, in its response and once in the log.
func TestRefusedPreflightNamesTheSetting(t *testing.T) {
	for _, c := range []struct {
		allowed      []string
		header, want string
	}{
		{nil, "authorization", `pages of \"https://a.example\"`},
		{[]string{"https://b.example"}, "authorization", `pages of \"https://a.example\"`},
		{[]string{"*"}, "x-other", "the headers Authorization"},
	} {
		var log bytes.Buffer
		w := newWorld(t, func(cfg *Config) { cfg.Origins, cfg.Log = c.allowed, slog.New(slog.NewTextHandler(&log, nil)) })
		for range 2 {
			out := w.do("OPTIONS", "/v1/users", "", "Origin: https://a.example", "Access-Control-Request-Method: POST", "Access-Control-Request-Headers: "+c.header)
			if body := out.Body.String(); out.Code != 403 || !strings.Contains(body, "--cors-origin") || !strings.Contains(body, c.want) {
				t.Errorf("%v: %d %s", c, out.Code, body)
			}
		}
		if strings.Count(log.String(), "--cors-origin") != 1 {
			t.Errorf("%v: logged %q", c, log.String())
		}
	}
}

// Whichever layer refuses a standard client's stream for the moment, the client is told to retry.
func TestRetryableRefusalOfAStream(t *testing.T) {
	w := newWorld(t, func(c *Config) { c.Origins = []string{"*"} })
	retry := regexp.MustCompile(`^retry: 1\d\d\d\nevent: close\ndata: \{"code":1013,"reason":"why"\}\n\n$`)
	for _, c := range []struct {
		path, accept string
		code         fault.Code
		want         int
	}{
		{"/v1/events", "text/event-stream", fault.Unavailable, 200},
		{"/v1/events", "application/json, Text/Event-Stream; q=0.5", fault.RateLimited, 200},
		{"/v1/events", "text/event-stream", fault.Unauthenticated, 401},
		{"/v1/events", "*/*", fault.Unavailable, 503},
		{"/v1/events", "text/event-stream;q=0, */*", fault.Unavailable, 503},
		{"/v1/messages", "text/event-stream", fault.Unavailable, 503},
	} {
		r, out := httptest.NewRequest("GET", c.path, nil), httptest.NewRecorder()
		r.Header = http.Header{"Accept": {c.accept}, "Origin": {"https://a.example"}}
		w.api.ForBrowsers(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { ws.Refuse(w, 0, c.code, "why") })).ServeHTTP(out, r)
		stream := out.Header().Get("Content-Type") == "text/event-stream" && retry.MatchString(out.Body.String())
		if out.Code != c.want || stream != (c.want == 200) || out.Header().Get("Access-Control-Allow-Origin") == "" {
			t.Errorf("%v: %d %v %q", c, out.Code, out.Header(), out.Body)
		}
	}
}

// Whichever layer refuses a tus call for the moment, each client gets the status at which it resumes.
func TestRetryableRefusalOfAnUpload(t *testing.T) {
	w := newWorld(t, func(*Config) {})
	for _, c := range []struct {
		method string
		header http.Header
		code   fault.Code
		want   int
	}{
		{"HEAD", http.Header{}, fault.Unavailable, 423},
		{"POST", http.Header{"X-Http-Method-Override": {"head"}}, fault.Unavailable, 423},
		{"PATCH", http.Header{}, fault.RateLimited, 423},
		{"PATCH", http.Header{}, fault.Unavailable, 503},
		{"HEAD", http.Header{}, fault.NotFound, 404},
		{"HEAD", http.Header{"Pragma": {"no-cache"}}, fault.Unavailable, 503},
		{"HEAD", http.Header{"Accept-Encoding": {"identity"}, "User-Agent": {"Go-http-client/1.1"}}, fault.Unavailable, 503},
	} {
		r, out := httptest.NewRequest(c.method, "/v1/uploads/u", nil), httptest.NewRecorder()
		r.Header = c.header
		r.Header.Set("Tus-Resumable", "1.0.0")
		w.api.ForBrowsers(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { ws.Refuse(w, 0, c.code, "why") })).ServeHTTP(out, r)
		if out.Code != c.want || !strings.Contains(out.Body.String(), string(c.code)) {
			t.Errorf("%v: %d %s", c, out.Code, out.Body)
		}
	}
}
