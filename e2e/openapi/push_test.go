//go:build linux

package openapi

import (
	"crypto/ecdh"
	"crypto/rand"
	"encoding/base64"
	"fmt"
	"strings"
	"testing"

	"github.com/rookery-im/rookery/e2e/internal/harness"
)

// push walks the calls of push targets. It sends no message, so the node calls no endpoint.
func (w *walk) push(t *testing.T) {
	defer func(was *harness.Server) { w.Server = was }(w.Server)
	w.Server = startWalkServer(t, "--shards", "1", "--push-allow-networks", "127.0.0.1")
	token := w.Server.CreateUser("alice")
	key, err := ecdh.P256().GenerateKey(rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	encode := base64.RawURLEncoding.EncodeToString
	endpoint, p256dh, auth := "http://"+w.Server.Address+"/push", encode(key.PublicKey().Bytes()), encode(make([]byte, 16))
	web := func(endpoint, p256dh, auth string) string {
		return fmt.Sprintf(`{"webPush":{"endpoint":%q,"expirationTime":1800000000000,"keys":{"p256dh":%q,"auth":%q}}}`, endpoint, p256dh, auth)
	}
	w.Ask(t, 200, "GET /v1/push/vapid", token, "")
	w.Ask(t, 204, "PUT /v1/push", token, web(endpoint, p256dh, auth))
	padded := base64.StdEncoding.EncodeToString(key.PublicKey().Bytes())
	w.Ask(t, 204, "PUT /v1/push", token, web(endpoint, padded[:76]+"\n"+padded[76:]+"\n", auth+"==")) // as Android encodes it
	w.Ask(t, 400, "DELETE /v1/push?device=2", token, "")
	w.Ask(t, 204, "DELETE /v1/push", token, "")
	w.Ask(t, 204, "DELETE /v1/push", token, "")
	for _, c := range []struct {
		status       int
		body, detail string
	}{
		{400, `{}`, "exactly one"},
		{400, `{"shared":true}`, "exactly one"},
		{400, `{"apns":{},"fcm":{"token":"a"}}`, "exactly one"},
		{400, web("ftp://"+w.Server.Address, p256dh, auth), "webPush.endpoint: "},
		{400, web(endpoint, encode(make([]byte, 65)), auth), "webPush.keys.p256dh: "},
		{400, web(endpoint, "?", auth), "webPush.keys.p256dh: "},
		{400, web(endpoint, p256dh, auth[:20]), "webPush.keys.auth: "},
		{400, `{"apns":{"token":"<00fc 13ad>"}}`, "apns.token: "},
		{400, `{"fcm":{}}`, "fcm.token: "},
		{409, `{"apns":{"token":"00fc","sandbox":true}}`, "push-apns-key-file"},
		{409, `{"fcm":{"token":"a:b"}}`, "push-fcm-credentials-file"},
		{413, `{}` + strings.Repeat(" ", 64<<10), "body: "},
	} {
		if detail := fmt.Sprint(w.Ask(t, c.status, "PUT /v1/push", token, c.body)["detail"]); !strings.Contains(detail, c.detail) {
			t.Errorf("%.80s: %q lacks %q", c.body, detail, c.detail)
		}
	}
}

// addPushPools draws only an endpoint that the node refuses, so that it never has one to call.
func (f *fuzz) addPushPools() {
	f.pools["!endpoint"] = []string{"http://" + f.server.Address + "/push"}
}
