//go:build linux

package openapi

import (
	"fmt"
	"testing"
	"time"

	"github.com/rookery-im/rookery/e2e/internal/harness"
)

// issued provokes the responses that only a server with an issuer returns.
func (w *walk) issued(t *testing.T) {
	one := harness.NewIssuerKey(t, "one")
	i := harness.NewIssuer(t, one)
	w.Server = harness.StartServer(t, i.Flags()...)
	proof := i.Token(one, "alice", 0, time.Minute)
	w.Ask(t, 403, "POST /v1/users", "", `{"user":"alice","password":"long enough"}`)
	w.Ask(t, 403, "POST /v1/devices", "", `{"user":"alice","password":"long enough"}`)
	w.Ask(t, 403, "POST /v1/tokens", "", `{"user":"alice","device":1,"password":"long enough"}`)
	w.Ask(t, 403, "POST /v1/devices", proof, `{"user":"bob"}`)
	own, _ := w.Ask(t, 201, "POST /v1/devices", proof, "")["token"].(string)
	w.Ask(t, 201, "POST /v1/devices", proof, `{"user":"alice","deviceName":"tablet"}`)
	w.Ask(t, 201, "POST /v1/tokens", proof, `{"device":1}`)
	w.Ask(t, 401, "POST /v1/tokens", proof, "")
	w.Ask(t, 200, "GET /v1/devices", i.Token(one, "alice", 1, time.Minute), "")
	w.Ask(t, 403, "PUT /v1/users/alice/password", own, `{"old":"long enough","new":"longer still"}`)
	w.Ask(t, 403, "DELETE /v1/users/alice", own, `{"password":"long enough"}`)
	w.Ask(t, 400, "DELETE /v1/users/alice", own, `{}`)
	w.Ask(t, 204, "DELETE /v1/users/alice", own, fmt.Sprintf(`{"token":%q}`, proof))
}
