//go:build linux

package openapi

import (
	"slices"
	"strings"
	"testing"

	"github.com/rookery-im/rookery/e2e/internal/harness"
)

// vault walks the calls of the vault.
func (w *walk) vault(t *testing.T) {
	w.Register(t, "val")
	val, second := w.Login(t, "val"), w.Login(t, "val")
	expect := func(status int, call, body, field, want string) {
		t.Helper()
		if got := harness.JSON(w.Ask(t, status, call, val, body)[field]); !strings.Contains(got, want) {
			t.Errorf("%s: %s is %s, want %s", call, field, got, want)
		}
	}
	const put, get, remove = "PUT /v1/vault", "GET /v1/vault", "DELETE /v1/vault"
	ids := harness.AbsentMedia(3)
	expect(404, get, "", "code", "not_found")
	w.Ask(t, 204, remove, val, "")
	expect(409, put, `{"header":"aGk=","version":"1"}`, "reason", "vault_changed")
	expect(200, put, `{"header":"aGk="}`, "version", `"1"`)
	expect(200, get, "", "media", "[]")
	expect(409, put, `{"header":"bm8=","version":0}`, "reason", "vault_changed")
	expect(200, get, "", "header", "aGk=")
	expect(200, put, harness.JSON(map[string]any{"header": "aGk=", "version": 1, "media": []string{ids[1], ids[0], ids[1]}}), "missing", harness.JSON([]string{ids[1], ids[0]}))
	expect(200, put, harness.JSON(map[string]any{"header": "aGk=", "version": "2", "media": []string{ids[2], ids[0]}}), "missing", harness.JSON(ids[2:]))
	expect(200, get, "", "media", harness.JSON([]string{ids[2], ids[0]}))

	expect(400, remove, `{"version":"2"}`, "detail", "version: unknown field")

	// A version from before a deletion never fits again.
	w.Ask(t, 204, remove, second, "")
	expect(404, get, "", "code", "not_found")
	expect(409, put, `{"header":"aGk=","version":"3"}`, "reason", "vault_changed")
	expect(200, put, harness.JSON(map[string]any{"header": make([]byte, 64<<10)}), "version", `"4"`)
	expect(200, get, "", "media", "[]")

	expect(400, put, `{"version":"4"}`, "detail", "header: is required")
	expect(400, put, `{"header":"aGk=","media":["cat.jpg"]}`, "detail", "media[0]: must be a media id")
	expect(400, put, harness.JSON(map[string]any{"header": "aGk=", "media": harness.AbsentMedia(16385)}), "detail", "at most 16384")
	expect(413, put, harness.JSON(map[string]any{"header": make([]byte, 64<<10+1)}), "detail", "header: has 65537 bytes")

	w.Ask(t, 204, "DELETE /v1/devices/2", val, "")
	w.askVaultCalls(t, second)
}

// askVaultCalls makes every call of the vault with the token of an unlinked device.
func (w *walk) askVaultCalls(t *testing.T, token string) {
	t.Helper()
	for _, c := range w.Witness.Spec.Calls {
		if slices.Contains(c.Op.Tags, "vault") {
			body := ""
			if c.Op.RequestBody != nil {
				body = `{"header":"aGk=","version":"4"}`
			}
			w.Ask(t, 401, w.line(c), token, body)
		}
	}
}
