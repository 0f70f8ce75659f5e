//go:build e2e

package e2e

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

// absentMedia returns well-formed ids that no upload has.
func absentMedia(n int) []string {
	ids := make([]string, n)
	for i := range ids {
		letters := strings.Map(func(r rune) rune { return 'a' + r - '0' }, fmt.Sprintf("%024d", i))
		ids[i] = "m_" + letters + letters
	}
	return ids
}

// vault walks the calls of the vault.
func (w *walk) vault(t *testing.T) {
	w.register(t, "val")
	val, second := w.login(t, "val"), w.login(t, "val")
	expect := func(status int, call, body, field, want string) {
		t.Helper()
		if got := compact(w.ask(t, status, call, val, body)[field]); !strings.Contains(got, want) {
			t.Errorf("%s: %s is %s, want %s", call, field, got, want)
		}
	}
	const put, get, remove = "PUT /v1/vault", "GET /v1/vault", "DELETE /v1/vault"
	ids := absentMedia(3)
	expect(404, get, "", "code", "not_found")
	w.ask(t, 204, remove, val, "")
	expect(409, put, `{"header":"aGk=","version":"1"}`, "reason", "vault_changed")
	expect(200, put, `{"header":"aGk="}`, "version", `"1"`)
	expect(200, get, "", "media", "[]")
	expect(409, put, `{"header":"bm8=","version":0}`, "reason", "vault_changed")
	expect(200, get, "", "header", "aGk=")
	expect(200, put, compact(map[string]any{"header": "aGk=", "version": 1, "media": []string{ids[1], ids[0], ids[1]}}), "missing", compact([]string{ids[1], ids[0]}))
	expect(200, put, compact(map[string]any{"header": "aGk=", "version": "2", "media": []string{ids[2], ids[0]}}), "missing", compact(ids[2:]))
	expect(200, get, "", "media", compact([]string{ids[2], ids[0]}))

	expect(400, remove, `{"version":"2"}`, "detail", "version: unknown field")

	// A version from before a deletion never fits again.
	w.ask(t, 204, remove, second, "")
	expect(404, get, "", "code", "not_found")
	expect(409, put, `{"header":"aGk=","version":"3"}`, "reason", "vault_changed")
	expect(200, put, compact(map[string]any{"header": make([]byte, 64<<10)}), "version", `"4"`)
	expect(200, get, "", "media", "[]")

	expect(400, put, `{"version":"4"}`, "detail", "header: is required")
	expect(400, put, `{"header":"aGk=","media":["cat.jpg"]}`, "detail", "media[0]: must be a media id")
	expect(400, put, compact(map[string]any{"header": "aGk=", "media": absentMedia(16385)}), "detail", "at most 16384")
	expect(413, put, compact(map[string]any{"header": make([]byte, 64<<10+1)}), "detail", "header: has 65537 bytes")

	w.ask(t, 204, "DELETE /v1/devices/2", val, "")
	w.askVaultCalls(t, second)
}

// askVaultCalls makes every call of the vault with the token of an unlinked device.
func (w *walk) askVaultCalls(t *testing.T, token string) {
	t.Helper()
	for _, c := range w.witness.Spec.Calls {
		if slices.Contains(c.Op.Tags, "vault") {
			body := ""
			if c.Op.RequestBody != nil {
				body = `{"header":"aGk=","version":"4"}`
			}
			w.ask(t, 401, w.line(c), token, body)
		}
	}
}
