//go:build linux

package openapi

import (
	"bytes"
	"context"
	"encoding/base64"
	"fmt"
	"net"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/rookery-im/rookery/e2e/internal/harness"
	"github.com/rookery-im/rookery/e2e/openapitest"
)

// The test provokes every response that docs/openapi.yaml lists for every call, and checks each against the document. A
// response that cannot be provoked does not belong in the document.
func TestOpenAPIWalk(t *testing.T) {
	w := &walk{Caller: harness.NewCaller(t, nil)}
	w.Server = startWalkServer(t)
	w.enter()
	t.Run("answers", w.answers)
	t.Run("refusals", w.refusals)
	t.Run("groups", w.groups)
	t.Run("contacts", w.contacts)
	t.Run("push", w.push)
	t.Run("conversations", w.conversations)
	t.Run("directHistory", w.directHistory)
	t.Run("media", w.media)
	t.Run("searchAndExport", w.searchAndExport)
	t.Run("keys", w.keys)
	t.Run("reports", w.reports)
	t.Run("rules", w.rules)
	t.Run("kept", w.kept)
	t.Run("vault", w.vault)
	t.Run("epochs", w.epochs)
	t.Run("removal", w.removal)
	t.Run("ice", w.ice)
	t.Run("serverAPI", w.serverAPI)
	t.Run("full", w.full)
	t.Run("conflicts", w.conflicts)
	t.Run("elsewhere", w.elsewhere)
	t.Run("strangers", w.strangers)
	t.Run("often", w.often)
	t.Run("crowded", w.crowded)
	t.Run("draining", w.draining)
	t.Run("closed", w.closed)
	t.Run("issued", w.issued)
	t.Run("codes", w.codes)
	t.Run("directory", w.directory)
	for _, answer := range w.Witness.Missing() {
		t.Errorf("docs/openapi.yaml lists an answer that was never seen: %s", answer)
	}
}

// walk is the scene.
type walk struct {
	*harness.Caller
	alice, bob string // tokens
}

// startWalkServer starts a server without the limits on requests. The walk asks more of one device
// than a default burst allows, so a fast machine would get 429 in place of the answer that it wants.
func startWalkServer(t *testing.T, more ...string) *harness.Server {
	t.Helper()
	unlimited := []string{"--rate-login=1000000/1000000", "--rate-requests=1000000/1000000", "--failures-per-address=1000000"}
	return harness.StartServer(t, append(unlimited, more...)...)
}

func (w *walk) enter() {
	w.Register(w.T, "alice")
	w.Register(w.T, "bob")
	w.alice, w.bob = w.Login(w.T, "alice"), w.Login(w.T, "bob")
}

// answers: what each call is for.
func (w *walk) answers(t *testing.T) {
	w.Ask(t, 200, "GET /healthz", "", "")
	w.Ask(t, 200, "GET /readyz", "", "")
	w.Ask(t, 200, "GET /servingz", "", "")
	w.Ask(t, 200, "GET /v1/nodes", "", "")
	w.Ask(t, 204, "PATCH /v1/devices/1", w.alice, `{"name":"Küche"}`)
	w.Ask(t, 200, "GET /v1/devices", w.alice, "")
	w.Ask(t, 201, "POST /v1/tokens", w.alice, "")
	w.Ask(t, 201, "POST /v1/tokens", "", fmt.Sprintf(`{"user":"alice","device":1,"password":%q}`, harness.Password))
	w.Ask(t, 200, "PATCH /v1/users/alice", w.alice, `{"name":"Älice","picture":"p","about":"\u0000","privacy":{"lastSeen":"CONTACTS"}}`)
	w.Ask(t, 200, "GET /v1/users/alice", w.alice, "")
	w.Ask(t, 200, "GET /v1/users/alice", w.bob, "")

	id := harness.NewID()
	for range 2 { // the second one is a duplicate
		w.Ask(t, 200, "POST /v1/messages", w.alice, `{"to":{"user":"bob"},"kind":"TEXT","payload":"aGVsbG8=","ttl":"60s","push":"URGENT","replyTo":"`+harness.NewID()+`"}`, "Idempotency-Key: "+id)
	}
	w.Ask(t, 200, "GET /v1/messages?conversation=user:alice&limit=5&after=0&id="+id, w.bob, "")
	page := w.Ask(t, 200, "GET /v1/messages", w.bob, "")
	w.Ask(t, 204, "POST /v1/messages/ack", w.bob, fmt.Sprintf(`{"seq":%q}`, page["next"]))
	w.Ask(t, 200, "GET /v1/messages", w.alice, "") // the receipt

	w.Ask(t, 200, "GET /v1/messages?ephemeral=true", w.bob, "")
	w.Ask(t, 204, "POST /v1/typing", w.alice, `{"conversation":{"user":"bob"},"on":true}`)
	w.Ask(t, 204, "POST /v1/signals", w.alice, `{"to":{"user":"bob"},"bytes":"aGk="}`)
	w.Ask(t, 200, "GET /v1/messages?ephemeral=true", w.bob, "")
	w.Ask(t, 200, "GET /v1/messages?wait=0.1s&after=1", w.bob, "")
	w.Ask(t, 200, "GET /v1/events?heartbeat=20s", w.bob, "", "Last-Event-ID: 1")
	w.Ask(t, 204, "GET /v1/events", w.bob, "", "Last-Event-ID: displaced")

	w.Ask(t, 204, "PUT /v1/users/bob/blocks/mallory", w.bob, "")
	w.Ask(t, 200, "GET /v1/users/bob/blocks?after=a&limit=1", w.bob, "")
	w.Ask(t, 204, "DELETE /v1/users/bob/blocks/mallory", w.bob, "")
	w.Register(t, "carol")
	first, second := w.Login(t, "carol"), w.Login(t, "carol")
	w.Ask(t, 200, "GET /v1/messages", first, "") // the device event
	w.Ask(t, 204, "DELETE /v1/devices/1", second, "")
	w.Ask(t, 401, "GET /v1/devices", first, "")
	w.Ask(t, 204, "DELETE /v1/evicted-devices", second, "")
	w.Ask(t, 204, "PUT /v1/users/carol/password", second, fmt.Sprintf(`{"old":%q,"new":"another password"}`, harness.Password))
	w.Ask(t, 204, "DELETE /v1/users/carol", second, `{"password":"another password"}`)
	w.Ask(t, 101, "GET /v1/ws", "", "", harness.HandshakeHeaders...)
	w.Ask(t, 101, "GET /v1/ws", "", "", append(harness.HandshakeHeaders[:len(harness.HandshakeHeaders):len(harness.HandshakeHeaders)], "Sec-WebSocket-Protocol: mqtt, rookery.v1.protobuf")...)
}

// refusals checks each call's response to a request that is invalid, or that acts for another user.
func (w *walk) refusals(t *testing.T) {
	for _, c := range []struct {
		status            int
		call, token, body string
	}{
		{400, "POST /v1/users", "", `{"user":"g_x","password":"long enough"}`},
		{409, "POST /v1/users", "", `{"user":"alice","password":"long enough"}`},
		{400, "POST /v1/devices", "", `{"user":"alice","password":7}`},
		{401, "POST /v1/devices", "", `{"user":"alice","password":"not the password"}`},
		{400, "POST /v1/tokens", "", `{"user":"alice"}`},
		{400, "GET /v1/users/g_x", w.alice, ""},
		{404, "GET /v1/users/nobody", w.alice, ""},
		{400, "PATCH /v1/users/alice", w.alice, `{"nme":"x"}`},
		{403, "PATCH /v1/users/bob", w.alice, `{"name":"x"}`},
		{400, "DELETE /v1/users/alice", w.alice, `{}`},
		{403, "DELETE /v1/users/alice", w.alice, `{"password":"not the password"}`},
		{403, "DELETE /v1/users/bob", w.alice, fmt.Sprintf(`{"password":%q}`, harness.Password)},
		{400, "PUT /v1/users/alice/password", w.alice, `{"old":"x","new":"short"}`},
		{403, "PUT /v1/users/alice/password", w.alice, `{"old":"not the password","new":"long enough"}`},
		{400, "GET /v1/users/alice/blocks?limit=0", w.alice, ""},
		{403, "GET /v1/users/bob/blocks", w.alice, ""},
		{400, "PUT /v1/users/alice/blocks/g_x", w.alice, ""},
		{403, "PUT /v1/users/bob/blocks/alice", w.alice, ""},
		{400, "DELETE /v1/users/alice/blocks/g_x", w.alice, ""},
		{403, "DELETE /v1/users/bob/blocks/alice", w.alice, ""},
		{400, "DELETE /v1/devices/x", w.alice, ""},
		{404, "DELETE /v1/devices/77", w.alice, ""},
		{400, "DELETE /v1/evicted-devices?device=1", w.alice, ""},
		{400, "PATCH /v1/devices/1", w.alice, `{"name":""}`},
		{400, "PATCH /v1/devices/1", w.alice, `{"name":"` + strings.Repeat("ü", 33) + `"}`},
		{404, "PATCH /v1/devices/77", w.alice, `{"name":"x"}`},
		{400, "POST /v1/messages", w.alice, `{"id":"1","to":{"user":"bob"}}`},
		{403, "POST /v1/messages", w.alice, `{"id":"` + harness.NewID() + `","to":{"group":"g_x"}}`},
		{404, "POST /v1/messages", w.alice, `{"id":"` + harness.NewID() + `","to":{"user":"nobody"}}`},
		{409, "POST /v1/messages", w.alice, `{"id":"` + harness.NewID() + `","to":{"user":"bob"},"payloads":[{"user":"bob","device":9,"payload":"eA=="}]}`},
		{400, "GET /v1/messages?limit=0", w.alice, ""},
		{400, "GET /v1/messages?wait=61s", w.alice, ""},
		{400, "GET /v1/events?heartbeat=x", w.alice, ""},
		{400, "POST /v1/messages/ack", w.alice, `{"seq":"99999999"}`},
		{400, "POST /v1/messages/read", w.alice, `{"conversation":{"user":"bob"},"order":"99"}`},
		{400, "POST /v1/typing", w.alice, `{}`},
		{400, "POST /v1/signals", w.alice, `{}`},
		{403, "POST /v1/signals", w.alice, `{"to":{"group":"g_x"}}`},
		{426, "GET /v1/ws", "", ""},
	} {
		w.Ask(t, c.status, c.call, c.token, c.body)
	}
	w.Ask(t, 400, "GET /v1/ws", "", "", append(harness.HandshakeHeaders[:len(harness.HandshakeHeaders):len(harness.HandshakeHeaders)], "Sec-WebSocket-Protocol: mqtt")...)
	for _, c := range w.Witness.Spec.Calls {
		if c.Body() != nil && !isServerCall(c) {
			size := 600 << 10
			if c.Name == "putVault" {
				size = 2 << 20
			}
			w.Ask(t, 413, w.line(c), w.alice, `{"x":"`+strings.Repeat("x", size)+`"}`)
		}
	}
}

// line returns the call's method and path, with sample values for the path parameters.
func (w *walk) line(c *openapitest.Call) string {
	id := "alice"
	if strings.HasPrefix(c.Path, "/v1/devices/") {
		id = "77"
	}
	return c.Method + " " + strings.NewReplacer("{id}", id, "{user}", "mallory", "{conversation}", "mallory", "{group}", "g_x", "{code}", "x", "{key}", "x", "{message}", harness.NewID(), "{device}", "77", "{upload}", "x").Replace(c.Path)
}

// full provokes the errors for reaching a limit: too many devices, too many blocked users, and a full mailbox.
func (w *walk) full(t *testing.T) {
	defer func(was *harness.Server) { w.Server = was }(w.Server)
	w.Server = startWalkServer(t)
	w.Register(t, "bob")
	w.Register(t, "dave")
	const devices = 10
	var tokens []string
	for range devices {
		tokens = append(tokens, w.Login(t, "dave"))
	}
	w.Ask(t, 409, "POST /v1/devices", "", fmt.Sprintf(`{"user":"dave","password":%q}`, harness.Password))

	const blocks = 4096
	w.fill(t, blocks, "PUT /v1/users/dave/blocks/u%d", tokens[0], "")
	w.Ask(t, 409, "PUT /v1/users/dave/blocks/one-more", tokens[8], "")

	payload := base64.StdEncoding.EncodeToString(bytes.Repeat([]byte{1}, 64<<10))
	client := w.Client()
	const share = 64 << 20 / 4 / (64 << 10)
	for n := 0; ; n++ {
		status, out := w.Try(t, client, "POST /v1/messages", tokens[8], `{"id":"`+harness.NewID()+`","to":{"user":"bob"},"payload":"`+payload+`"}`)
		if status == 507 {
			return
		}
		if status != 200 || n > 2*share {
			t.Fatalf("message %d: %d %v", n, status, out)
		}
	}
}

// elsewhere requests paths and methods that the document does not list.
func (w *walk) elsewhere(t *testing.T) {
	for _, path := range []string{"/app", "/v1", "/v1/", "/v1/users", "/v1/users/", "/v1/users/alice/blocks/", "/v2/users", "/v1/messages/ack/", "/metrics", "/debug/pprof/"} {
		if path != "/v1/users" {
			w.Ask(t, 404, "GET "+path, w.alice, "")
		}
	}
	for _, c := range w.Witness.Spec.Calls {
		_, path, _ := strings.Cut(w.line(c), " ")
		for _, method := range []string{"TRACE", "OPTIONS", "PROPFIND", "POST", "PUT", "DELETE", "PATCH", "GET"} {
			if w.Witness.Spec.CallOf(&openapitest.Exchange{Method: method, Target: path}) == nil {
				w.Ask(t, 405, method+" "+path, w.alice, "")
			}
		}
		if c.Method == http.MethodGet && c.Name != "connect" {
			w.Try(t, w.Client(), "HEAD "+path, w.alice, "")
		}
	}
}

// strangers provokes 401 from every call that needs a token.
func (w *walk) strangers(t *testing.T) {
	for _, c := range w.Witness.Spec.Calls {
		if c.Op.Responses.Status(401) == nil || c.Name == "login" {
			continue
		}
		for _, token := range []string{"", "x", w.alice[:len(w.alice)-3] + "abc"} {
			w.Ask(t, 401, w.line(c), token, "")
		}
	}
}

// often provokes 429 from the rate limits of a device, and from the limit on an address's unauthenticated connections.
func (w *walk) often(t *testing.T) {
	// The rate limit is low, because on a busy machine this client is too slow to exceed the default.
	w.Server = harness.StartServer(t, "--rate-requests", "0.001/1", "--failures-per-address", "1000000")
	token := w.Server.People(1, "alice")["alice/1"]
	client := w.Client()
	for _, c := range w.Witness.Spec.Calls {
		if c.Op.Responses.Status(429) == nil || c.Op.Security != nil && len(*c.Op.Security) == 0 || c.Name == "connect" || c.Name == "login" {
			continue
		}
		for n := 0; w.Witness.Seen(c.Name, 429) == 0; n++ {
			w.Try(t, client, w.line(c), token, "")
			if n > 2 {
				t.Fatalf("%s is not limited", c.Name)
			}
		}
		if c.Op.Responses.Status(423) != nil && !isServerCall(c) {
			w.Ask(t, 423, w.line(c), token, "", harness.TusVersion)
		}
	}
	// Eight handshakes compete for the only slot for an unauthenticated connection. One gets the slot each second, and
	// the rest time out.
	w.Server = harness.StartServer(t, "--unauthenticated-per-address", "1")
	var competing sync.WaitGroup
	for range 8 {
		conn := w.Dial(t)
		defer conn.Close()
		competing.Go(func() {
			client := &http.Client{Transport: w.Witness.Through(&http.Transport{
				DialContext: func(context.Context, string, string) (net.Conn, error) { return keptOpen{conn}, nil },
			})}
			w.Try(t, client, "GET /v1/ws", "", "", harness.HandshakeHeaders...)
		})
	}
	competing.Wait()
}

// keptOpen is a connection that stays open when its HTTP client closes it.
type keptOpen struct{ net.Conn }

func (c keptOpen) Close() error { return c.SetReadDeadline(time.Now()) }

// crowded provokes 503 from the limit on concurrent requests. Logins occupy the only slot, because checking a password
// is slow.
func (w *walk) crowded(t *testing.T) {
	w.Server = startWalkServer(t, "--concurrent-requests", "1")
	w.Register(t, "alice")
	token := w.Login(t, "alice")
	w.Ask(t, 200, "GET /v1/export", w.Login(t, "alice"), "") // any call below may get through, also one that answers with a file
	var hands sync.WaitGroup
	enough := make(chan struct{})
	for range 3 {
		hands.Go(func() {
			for client := w.Client(); ; {
				select {
				case <-enough:
					return
				default:
					w.Try(t, client, "POST /v1/devices", "", `{"user":"alice","password":"not the password"}`)
				}
			}
		})
	}
	defer hands.Wait()
	defer close(enough)
	client := w.Client()
	for _, c := range w.Witness.Spec.Calls {
		if c.Op.Responses.Status(503) == nil || c.Name == "connect" || c.Name == "readyz" || c.Name == "servingz" {
			continue
		}
		for n := 0; w.Witness.Seen(c.Name, 503) == 0; n++ {
			w.Try(t, client, w.line(c), token, "")
			if n > 5000 {
				t.Fatalf("%s is served however much there is to do", c.Name)
			}
		}
	}
	w.Ask(t, 200, "GET /healthz", "", "")
	w.Ask(t, 200, "GET /readyz", "", "")
}

// draining checks that a draining node responds with 503 to the health probes and to a WebSocket handshake.
func (w *walk) draining(t *testing.T) {
	w.Server = startWalkServer(t)
	client := w.Client()
	if status, _ := w.Try(t, client, "GET /readyz", "", "", harness.HandshakeHeaders...); status != 200 {
		t.Fatalf("/readyz with the headers of an upgrade: %d", status)
	}

	w.Server.Ctl("drain")
	for _, line := range []string{"GET /readyz", "GET /servingz", "GET /v1/ws"} {
		if status, out := w.Try(t, client, line, "", "", harness.HandshakeHeaders...); status != 503 {
			t.Errorf("%s while draining: %d %v", line, status, out)
		}
	}
}

// closed provokes 403 from closed registration, and 429 from the rate limit on registrations and logins.
func (w *walk) closed(t *testing.T) {
	w.Server = startWalkServer(t, "--registration", "closed")
	w.Ask(t, 403, "POST /v1/users", "", `{"user":"alice","password":"long enough"}`)
	w.Server = harness.StartServer(t, "--rate-login", "0.001/2")
	for _, call := range []string{"POST /v1/users", "POST /v1/devices"} {
		for range 2 {
			w.Try(t, w.Client(), call, "", `{}`)
		}
		w.Ask(t, 429, call, "", `{}`)
	}
}
