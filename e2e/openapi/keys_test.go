//go:build linux

package openapi

import (
	"encoding/base64"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/rookery-im/rookery/e2e/internal/harness"
)

// keys walks the calls of the key directory. Kim's first device has keys, and her second has none.
func (w *walk) keys(t *testing.T) {
	w.Register(t, "kim")
	kim, second := w.Login(t, "kim"), w.Login(t, "kim")
	expect := func(status int, call, token, body, field, want string) {
		t.Helper()
		if got := harness.JSON(w.Ask(t, status, call, token, body)[field]); !strings.Contains(got, want) {
			t.Errorf("%s: %s is %s, want %s", call, field, got, want)
		}
	}
	expect(200, "GET /v1/prekeys", kim, "", "counts", `{}`)
	expect(400, "PUT /v1/prekeys", kim, `{"suite":"test"}`, "detail", "identity: is required")
	expect(200, "PUT /v1/prekeys", kim, harness.KeysBody(3), "counts", `{"curve":3}`)
	expect(200, "PUT /v1/prekeys", kim, `{"registrationId":7,"certificate":"aGk"}`, "counts", `{"curve":3}`)
	expect(409, "PUT /v1/prekeys", kim, `{"identity":"eW91"}`, "reason", "identity_changed")
	expect(409, "PUT /v1/prekeys", kim, strings.ReplaceAll(harness.KeysBody(255), "curve", "other"), "reason", "too_many_prekeys")

	const identity = `{"certificate":"aGk=","device":1,"identity":"bWU=",%s"registrationId":7,"suite":"test","user":"kim"}`
	claimed := func(key string) string { return "[" + fmt.Sprintf(identity, `"prekeys":[`+key+`],`) + "]" }
	listed := fmt.Sprintf(identity, "")
	expect(200, "GET /v1/users/kim/identities", w.bob, "", "devices", "["+listed+"]")
	expect(200, "POST /v1/identities", w.bob, `{"users":["kim","nobody","kim"]}`, "devices", "["+listed+`,{"device":2,"user":"kim"}]`)
	expect(200, "POST /v1/users/kim/prekeys/claim", w.bob, `{"devices":[2,9]}`, "devices", "[]")
	expect(200, "POST /v1/users/kim/prekeys/claim", w.bob, "", "devices", claimed(`{"id":"0","key":"MA==","kind":"curve"}`))
	const once = `{"user":"kim","device":1}`
	expect(200, "POST /v1/prekeys/claim", w.bob, `{"devices":[`+once+","+once+`]}`, "devices", claimed(`{"id":"1","key":"MQ==","kind":"curve"}`))
	expect(200, "POST /v1/prekeys/claim", second, `{"users":["nobody","kim"],"devices":[`+once+`]}`, "devices", claimed(`{"id":"2","key":"Mg==","kind":"curve"}`))
	expect(200, "POST /v1/prekeys/claim", w.bob, `{"users":["kim"]}`, "devices", claimed(`{"id":"last","key":"bGFzdA==","kind":"curve","lastResort":true}`))
	expect(200, "GET /v1/messages", kim, "", "messages", `"prekeysLow":[1]`)

	sized := func(n int) string { return base64.StdEncoding.EncodeToString(make([]byte, n)) }
	for _, c := range [][2]string{
		{"identity", `{"suite":"test","identity":%q}`}, {"certificate", `{"certificate":%q}`},
		{"prekeys[0].key", `{"prekeys":[{"kind":"k","id":"1","key":%q}]}`},
		{"prekeys[0].signature", `{"prekeys":[{"kind":"k","id":"1","key":"aGk=","signature":%q}]}`},
	} {
		expect(400, "PUT /v1/prekeys", second, fmt.Sprintf(c[1], sized(2049)), "detail", c[0]+": must be at most 2048 bytes")
		w.Ask(t, 200, "PUT /v1/prekeys", second, fmt.Sprintf(c[1], sized(2048)))
	}
	expect(400, "PUT /v1/prekeys", second, harness.KeysBody(256), "detail", "at most 256")
	expect(400, "POST /v1/identities", w.bob, harness.LookupBody(0, 101), "detail", "at most 100")
	expect(400, "POST /v1/prekeys/claim", w.bob, `{"devices":[`+once+`],`+harness.LookupBody(0, 100)[1:], "detail", "names 101 users")
	expect(400, "POST /v1/prekeys/claim", w.bob, `{"devices":[{"user":"kim"}]}`, "detail", "devices[0].device")
	expect(400, "POST /v1/users/kim/prekeys/claim", w.bob, `{"devices":[0]}`, "detail", "devices[0]")
	w.Ask(t, 400, "GET /v1/users/g_x/identities", w.bob, "")
	w.Ask(t, 404, "GET /v1/users/nobody/identities", w.bob, "")
	w.Ask(t, 404, "POST /v1/users/nobody/prekeys/claim", w.bob, "")

	// An unlinked device's token is still well signed, but must not take keys.
	w.Ask(t, 204, "DELETE /v1/devices/2", kim, "")
	expect(200, "POST /v1/identities", w.bob, `{"users":["kim"]}`, "devices", "["+listed+"]")
	w.askKeyCalls(t, second)
}

// askKeyCalls makes every call of the key directory, without a body, with the token of an unlinked device.
func (w *walk) askKeyCalls(t *testing.T, token string) {
	t.Helper()
	for _, c := range w.Witness.Spec.Calls {
		if slices.Contains(c.Op.Tags, "keys") {
			w.Ask(t, 401, w.line(c), token, "")
		}
	}
}

// addKeyPools gives alice and bob keys to claim.
func (f *fuzz) addKeyPools() {
	for _, token := range []string{f.alice, f.bob} {
		f.walk.Ask(f.t, 200, "PUT /v1/prekeys", token, harness.KeysBody(25))
	}
	f.pools["suite"], f.pools["identity"], f.pools["putPrekeys.kind"] = []string{"test"}, []string{"bWU="}, []string{"curve", "kyber"}
	f.pools["claimUserPrekeys.devices"] = []string{"1", "2"}
	for _, name := range []string{"claimPrekeys.users", "lookupIdentities.users"} {
		f.pools[name] = []string{"alice", "bob", "nobody"}
	}
}
