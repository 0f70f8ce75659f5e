package api

import (
	"strings"
	"testing"
)

// A profile shows the setting for read receipts, which has only two of the three values of the other privacy settings.
func TestReadReceiptsSetting(t *testing.T) {
	for _, c := range []struct {
		method, body string
		status       int
		want         string
	}{
		{"GET", ``, 200, `"readReceipts":"EVERYONE"`},
		{"PATCH", `{"privacy":{"readReceipts":"NOBODY"}}`, 200, `"readReceipts":`},
		{"PATCH", `{"privacy":{"readReceipts":"CONTACTS"}}`, 400, "privacy.readReceipts: must be one of EVERYONE, NOBODY"},
		{"PATCH", `{"privacy":{"readReceipts":"off"}}`, 400, "privacy.readReceipts: must be one of EVERYONE, NOBODY"},
	} {
		w := newWorld(t, nil)
		if out := w.do(c.method, "/v1/users/alice", c.body); out.Code != c.status || !strings.Contains(out.Body.String(), c.want) {
			t.Errorf("%s %s: %d %s, want %d with %s", c.method, c.body, out.Code, out.Body, c.status, c.want)
		}
	}
}
