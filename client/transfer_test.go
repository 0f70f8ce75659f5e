package client

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
)

type fakeNodes func(r *http.Request) (*http.Response, error)

func (f fakeNodes) RoundTrip(r *http.Request) (*http.Response, error) {
	if !strings.HasPrefix(r.URL.Path, pathMedia) && !strings.HasPrefix(r.URL.Path, pathUploads) {
		return nil, errors.New("connection refused")
	}
	return f(r)
}

// Each case lists the requests that an upload must make to nodes a and b, and their answers.
func TestUploadAfterFailures(t *testing.T) {
	const large = singleRequestBytes + 1
	problems := map[string]string{
		"401": `{"code":"unauthenticated","reason":"token_expired"}`,
		"429": `{"code":"rate_limited","reason":"media_quota","retryable":true,"retryAfterMs":1000}`,
	}
	for _, c := range []struct {
		name   string
		size   int
		script string
		want   error
	}{
		{"a node stalls", 1, "a POST stall, b POST 201", nil},
		{"the token expires", 1, "a POST 401, b POST 201", nil},
		{"the quota is used up", 1, "a POST 429", ErrRateLimited},
		{"no node answers", 1, strings.Repeat("a POST lost, b POST lost, ", transferRounds), io.ErrUnexpectedEOF},
		{"the last answer is lost", large, "a POST 201, a PATCH lost, b HEAD 200, b HEAD 200", nil},
		{"the upload has expired", large, "a POST 201, a PATCH lost, b HEAD 404, a POST 201, a PATCH 204, a HEAD 200", nil},
		{"the upload's node is gone", large, "a POST 201, a PATCH lost, " + strings.Repeat("b HEAD 503, a HEAD lost, ", lostAfter-1) +
			"b HEAD 503, a POST lost, b POST 201, b PATCH 204, b HEAD 200", nil},
	} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				file := strings.Repeat("a", c.size)
				sum := fmt.Sprintf("%x", sha256.Sum256([]byte(file)))
				script := strings.Split(strings.TrimSuffix(c.script, ", "), ", ")
				nodes := fakeNodes(func(r *http.Request) (*http.Response, error) {
					asked := strings.Replace(r.Host, "chat.example.org", "a", 1) + " " + r.Method + " "
					if len(script) == 0 || !strings.HasPrefix(script[0], asked) {
						t.Errorf("got %s, want %q", asked, script)
						return nil, errors.New("not in the script")
					}
					answer := strings.TrimPrefix(script[0], asked)
					if script = script[1:]; r.Body != nil {
						_, _ = io.Copy(io.Discard, r.Body)
					}
					resp := &http.Response{Request: r, Header: http.Header{
						"Location": {pathUploads + "/u"}, "Upload-Offset": {fmt.Sprint(c.size)}, "Rookery-Media-Id": {"m_a"}, "Etag": {sum},
					}}
					if answer == "stall" {
						<-r.Context().Done()
					}
					if _, err := fmt.Sscan(answer, &resp.StatusCode); err != nil {
						return nil, io.ErrUnexpectedEOF
					}
					body := problems[answer]
					if answer == "201" {
						body = `{"id":"m_a","sha256":"` + sum + `"}`
					}
					resp.Body = io.NopCloser(strings.NewReader(body))
					return resp, nil
				})
				server := newFakeServer(t)
				client := connectTo(t, server, Config{HTTPClient: &http.Client{Transport: nodes}})
				defer client.Close()
				client.rest.nodes.learn([]string{"wss://b/v1/ws"})
				_, _, err := client.Upload(t.Context(), Attachment{Data: strings.NewReader(file), Size: int64(c.size), Plain: true})
				if !errors.Is(err, c.want) || len(script) > 0 {
					t.Errorf("got %v, want %v; requests left: %q", err, c.want, script)
				}
			})
		})
	}
}
