//go:build linux

package openapi

import "testing"

// conversations walks the conversation list and mutes.
func (w *walk) conversations(t *testing.T) {
	const mute = "/v1/conversations/bob/mute"
	w.Ask(t, 204, "PUT "+mute, w.alice, "")
	w.Ask(t, 204, "PUT "+mute, w.alice, `{"until":"2999-01-01T00:00:00.5+02:00"}`)
	w.Ask(t, 200, "GET /v1/conversations", w.alice, "")
	w.Ask(t, 200, "GET /v1/conversations?limit=1&after=1-bob", w.alice, "")
	w.Ask(t, 200, "GET /v1/conversations?details=true&unread=false", w.alice, "")
	w.Ask(t, 204, "DELETE "+mute, w.alice, "")
	w.Ask(t, 204, "POST /v1/conversations/bob/dismiss", w.alice, `{"orders":["1"]}`)
	w.Ask(t, 400, "POST /v1/conversations/bob/dismiss", w.alice, `{"orders":[]}`)
	w.Ask(t, 200, "GET /v1/conversations/bob/timers", w.alice, "")
	w.Ask(t, 400, "GET /v1/conversations/g_/timers", w.alice, "")
	w.Ask(t, 404, "GET /v1/conversations/g_x/timers", w.alice, "")
	w.Ask(t, 403, "PUT /v1/conversations/g_x/mute", w.alice, "")
	for _, body := range []string{`{"until":"tomorrow"}`, `{"until":"1970-01-01T00:00:00Z"}`, `{"until":5}`} {
		w.Ask(t, 400, "PUT "+mute, w.alice, body)
	}
	for _, call := range []string{"GET /v1/conversations?after=bob", "GET /v1/conversations?limit=0", "GET /v1/conversations?unread=yes", "DELETE /v1/conversations/g_/mute"} {
		w.Ask(t, 400, call, w.alice, "")
	}
}
