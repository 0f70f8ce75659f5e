package api

import (
	"encoding/base64"
	"strings"
	"testing"

	"github.com/rookery-im/rookery/internal/domain/limits"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
)

// The calls have the rules and the rates of their frames, and a refused one reaches no actor.
func TestFrameCalls(t *testing.T) {
	told := 0
	w := newWorld(t, func(c *Config) {
		c.Typing, c.Signals = Rate{PerSecond: 0.001, Burst: 2}, Rate{PerSecond: 0.001, Burst: 1}
		c.Tell = func(string, *nodepb.Origin, nodepb.Input) bool { told++; return true }
	})
	w.api.Drain() // so that refusals are not delayed
	const bob = `{"conversation":{"user":"bob"}`
	long := base64.StdEncoding.EncodeToString(make([]byte, limits.Signal+1))
	for _, c := range []struct {
		path, body string
		status     int
		detail     string
	}{
		{"/v1/messages/read", bob + `,"order":"1"}`, 204, ""},
		{"/v1/messages/read", bob + `}`, 400, "order: "},
		{"/v1/typing", `{"on":true}`, 400, "conversation: "},
		{"/v1/typing", bob + `,"on":true}`, 204, ""},
		{"/v1/typing", `{"conversation":{"group":"g_1"}}`, 204, ""},
		{"/v1/typing", bob + `}`, 429, ""},
		{"/v1/signals", `{"to":{"group":"g_1"}}`, 403, "to.group: "},
		{"/v1/signals", `{"to":{"user":"bob"},"bytes":"` + long + `"}`, 413, "bytes: "},
		{"/v1/signals", `{"to":{"user":"bob"},"bytes":"AA=="}`, 204, ""},
		{"/v1/signals", `{"to":{"user":"bob"}}`, 429, ""},
	} {
		if out := w.do("POST", c.path, c.body); out.Code != c.status || !strings.Contains(out.Body.String(), c.detail) {
			t.Errorf("%s %.60s: %d %s", c.path, c.body, out.Code, out.Body)
		}
	}
	if out := w.do("POST", "/v1/typing", bob+"}", "Authorization:", "Authorization: Bearer "+w.token(9)); out.Code != 401 {
		t.Errorf("from an unlinked device: %d", out.Code)
	}
	if told != 3 {
		t.Errorf("%d inputs were sent", told)
	}
}
