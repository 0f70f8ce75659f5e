//go:build linux

package openapi

import (
	"fmt"
	"strings"
	"testing"

	"github.com/rookery-im/rookery/e2e/internal/harness"
)

// epochs walks an encrypted group, whose member Lena changes her certificate and logs out.
func (w *walk) epochs(t *testing.T) {
	w.Register(t, "lena")
	lena := w.Login(t, "lena")
	expect := func(status int, call, token, body, field, want string) {
		t.Helper()
		if got := harness.JSON(w.Ask(t, status, call, token, body)[field]); !strings.Contains(got, want) {
			t.Errorf("%s: %s is %s, want %s", call, field, got, want)
		}
	}
	expect(201, "POST /v1/groups", lena, `{"encrypted":true}`, "encrypted", "true")
	expect(400, "POST /v1/groups", lena, `{"encrypted":true,"type":"CHANNEL"}`, "detail", "encrypted:")
	channel := w.CreateGroup(t, lena, `{"type":"CHANNEL"}`)
	expect(409, "PATCH /v1/groups/"+channel, lena, `{"encrypted":true}`, "detail", "encrypted:")
	expect(200, "GET /v1/groups/"+channel, lena, "", "epoch", "null")

	id := w.CreateGroup(t, w.alice, `{"members":["lena"]}`)
	group := " /v1/groups/" + id
	expect(200, "GET"+group, lena, "", "encrypted", "false")
	w.Ask(t, 403, "PATCH"+group, lena, `{"encrypted":true,"name":"Mine"}`)
	expect(200, "PATCH"+group, lena, `{"encrypted":true}`, "encrypted", "true")
	w.Ask(t, 409, "PATCH"+group, w.alice, `{"encrypted":false}`)
	expect(200, "GET /v1/groups", lena, "", "groups", `"encrypted":true,"epoch":"`)

	epoch := func() any { return w.Ask(t, 200, "GET"+group, w.alice, "")["epoch"] }
	send := func(to string, epoch any) string {
		return fmt.Sprintf(`{"id":%q,"to":%s,"epoch":%q}`, harness.NewID(), to, epoch)
	}
	expect(400, "POST /v1/messages", lena, send(`{"user":"alice"}`, "1"), "detail", "epoch:")
	expect(400, "POST /v1/messages", lena, send(`{"group":"`+channel+`"}`, "1"), "detail", "epoch:")
	change := func(status int, call, body string) {
		t.Helper()
		before := epoch()
		w.Ask(t, status, call, lena, body)
		stale := send(`{"group":"`+id+`"}`, before)
		expect(409, "POST /v1/messages", w.alice, stale, "reason", "members_changed")
		now := epoch()
		w.Ask(t, 200, "POST /v1/messages", w.alice, strings.Replace(stale, harness.JSON(before), harness.JSON(now), 1))
		expect(200, "GET"+group+"/members", w.alice, "", "members", fmt.Sprintf(`{"epoch":%q,"role":"MEMBER","user":"lena"}`, now))
	}
	change(200, "PUT /v1/prekeys", `{"suite":"test","identity":"bWU=","certificate":"b25l"}`)
	change(200, "PUT /v1/prekeys", `{"certificate":"dHdv"}`)
	expect(200, "GET /v1/messages", lena, "", "messages", `"certificateReplaced":[1]`)
	const lookup = `{"users":["alice","lena","nobody"]}`
	expect(200, "POST /v1/identities", w.alice, lookup, "hadKeys", `[]`)
	expect(200, "POST /v1/identities", w.alice, `{"users":["lena","nobody"]}`, "onceHadKeys", `["lena"]`)
	change(204, "DELETE /v1/devices/1", "")
	expect(200, "POST /v1/identities", w.alice, lookup, "hadKeys", `["lena"]`)
	w.Ask(t, 204, "DELETE"+group, w.alice, "")
}
