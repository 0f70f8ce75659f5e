//go:build e2e

package e2e

import (
	"bufio"
	"bytes"
	"context"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/rookery-im/rookery/e2e/openapitest"
)

// Every call of docs/openapi.yaml, and every answer that it lists: each is
// brought about, and each is as the document says. An answer that cannot be
// brought about has no place in the document.
func TestOpenAPIWalk(t *testing.T) {
	w := &walk{t: t, witness: witness(t)}
	w.server = startWalkServer(t)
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
	for _, answer := range w.witness.Missing() {
		t.Errorf("docs/openapi.yaml lists an answer that was never seen: %s", answer)
	}
}

// walk is the scene.
type walk struct {
	t          *testing.T
	witness    *openapitest.Witness
	server     *server
	alice, bob string // tokens
}

// startWalkServer starts a server without the limits on requests. The walk asks more of one device
// than a default burst allows, so a fast machine would get 429 in place of the answer that it wants.
func startWalkServer(t *testing.T, more ...string) *server {
	t.Helper()
	unlimited := []string{"--rate-login=1000000/1000000", "--rate-requests=1000000/1000000", "--failures-per-address=1000000"}
	return startServer(t, append(unlimited, more...)...)
}

// client whose exchanges are witnessed; each has connections of its own.
func (w *walk) client() *http.Client {
	transport := &http.Transport{MaxIdleConnsPerHost: 64}
	w.t.Cleanup(transport.CloseIdleConnections)
	return &http.Client{Transport: w.witness.Through(transport)}
}

// ask makes a request and wants the status; headers are "Name: value".
func (w *walk) ask(t *testing.T, want int, call, token, body string, headers ...string) map[string]any {
	t.Helper()
	status, out := w.try(t, w.client(), call, token, body, headers...)
	if status != want {
		t.Errorf("%s %s: status %d, want %d: %v", call, body, status, want, out)
	}
	return out
}

func (w *walk) try(t *testing.T, client *http.Client, call, token, body string, headers ...string) (int, map[string]any) {
	t.Helper()
	method, path, _ := strings.Cut(call, " ")
	r, err := http.NewRequestWithContext(t.Context(), method, "http://"+w.server.address+path, strings.NewReader(body))
	if err != nil {
		t.Fatal(err)
	}
	if body != "" {
		r.Header.Set("Content-Type", "application/json")
	}
	if token != "" {
		r.Header.Set("Authorization", "Bearer "+token)
	}
	for _, h := range headers {
		name, value, _ := strings.Cut(h, ": ")
		r.Header.Add(name, value)
	}
	answer, err := client.Do(r)
	if err != nil {
		t.Fatal(err)
	}
	defer answer.Body.Close()
	if answer.StatusCode == http.StatusSwitchingProtocols || answer.Header.Get("Content-Type") == "text/event-stream" {
		return answer.StatusCode, nil // no end is to be waited for
	}
	text, err := io.ReadAll(answer.Body)
	if err != nil {
		t.Fatal(err)
	}
	var out map[string]any
	if len(text) > 0 && strings.Contains(answer.Header.Get("Content-Type"), "json") { // the witness checks the type
		if err := json.Unmarshal(text, &out); err != nil {
			t.Fatalf("%s: %v: %q", call, err, text)
		}
	}
	return answer.StatusCode, out
}

func (w *walk) login(t *testing.T, user string) string {
	t.Helper()
	out := w.ask(t, 201, "POST /v1/devices", "", fmt.Sprintf(`{"user":%q,"password":%q,"deviceName":"phone"}`, user, password))
	token, _ := out["token"].(string)
	return token
}

func (w *walk) register(t *testing.T, user string) {
	t.Helper()
	w.ask(t, 201, "POST /v1/users", "", fmt.Sprintf(`{"user":%q,"name":"Somebody","password":%q}`, user, password))
}

func (w *walk) enter() {
	w.register(w.t, "alice")
	w.register(w.t, "bob")
	w.alice, w.bob = w.login(w.t, "alice"), w.login(w.t, "bob")
}

// answers: what each call is for.
func (w *walk) answers(t *testing.T) {
	w.ask(t, 200, "GET /healthz", "", "")
	w.ask(t, 200, "GET /readyz", "", "")
	w.ask(t, 200, "GET /servingz", "", "")
	w.ask(t, 200, "GET /v1/nodes", "", "")
	w.ask(t, 204, "PATCH /v1/devices/1", w.alice, `{"name":"Küche"}`)
	w.ask(t, 200, "GET /v1/devices", w.alice, "")
	w.ask(t, 201, "POST /v1/tokens", w.alice, "")
	w.ask(t, 201, "POST /v1/tokens", "", fmt.Sprintf(`{"user":"alice","device":1,"password":%q}`, password))
	w.ask(t, 200, "PATCH /v1/users/alice", w.alice, `{"name":"Älice","picture":"p","about":"\u0000","privacy":{"lastSeen":"CONTACTS"}}`)
	w.ask(t, 200, "GET /v1/users/alice", w.alice, "")
	w.ask(t, 200, "GET /v1/users/alice", w.bob, "")

	id := newID()
	for range 2 { // the second one is a duplicate
		w.ask(t, 200, "POST /v1/messages", w.alice, `{"to":{"user":"bob"},"kind":"TEXT","payload":"aGVsbG8=","ttl":"60s","push":"URGENT","replyTo":"`+newID()+`"}`, "Idempotency-Key: "+id)
	}
	w.ask(t, 200, "GET /v1/messages?conversation=user:alice&limit=5&after=0&id="+id, w.bob, "")
	page := w.ask(t, 200, "GET /v1/messages", w.bob, "")
	w.ask(t, 204, "POST /v1/messages/ack", w.bob, fmt.Sprintf(`{"seq":%q}`, page["next"]))
	w.ask(t, 200, "GET /v1/messages", w.alice, "") // the receipt

	w.ask(t, 200, "GET /v1/messages?ephemeral=true", w.bob, "")
	w.ask(t, 204, "POST /v1/typing", w.alice, `{"conversation":{"user":"bob"},"on":true}`)
	w.ask(t, 204, "POST /v1/signals", w.alice, `{"to":{"user":"bob"},"bytes":"aGk="}`)
	w.ask(t, 200, "GET /v1/messages?ephemeral=true", w.bob, "")
	w.ask(t, 200, "GET /v1/messages?wait=0.1s&after=1", w.bob, "")
	w.ask(t, 200, "GET /v1/events?heartbeat=20s", w.bob, "", "Last-Event-ID: 1")
	w.ask(t, 204, "GET /v1/events", w.bob, "", "Last-Event-ID: displaced")

	w.ask(t, 204, "PUT /v1/users/bob/blocks/mallory", w.bob, "")
	w.ask(t, 200, "GET /v1/users/bob/blocks?after=a&limit=1", w.bob, "")
	w.ask(t, 204, "DELETE /v1/users/bob/blocks/mallory", w.bob, "")
	w.register(t, "carol")
	first, second := w.login(t, "carol"), w.login(t, "carol")
	w.ask(t, 200, "GET /v1/messages", first, "") // the device event
	w.ask(t, 204, "DELETE /v1/devices/1", second, "")
	w.ask(t, 401, "GET /v1/devices", first, "")
	w.ask(t, 204, "DELETE /v1/evicted-devices", second, "")
	w.ask(t, 204, "PUT /v1/users/carol/password", second, fmt.Sprintf(`{"old":%q,"new":"another password"}`, password))
	w.ask(t, 204, "DELETE /v1/users/carol", second, `{"password":"another password"}`)
	w.ask(t, 101, "GET /v1/ws", "", "", handshake...)
	w.ask(t, 101, "GET /v1/ws", "", "", append(handshake[:len(handshake):len(handshake)], "Sec-WebSocket-Protocol: mqtt, rookery.v1.protobuf")...)
}

var handshake = []string{"Connection: Upgrade", "Upgrade: websocket", "Sec-WebSocket-Version: 13", "Sec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ=="}

// refusals: what each call says to a request that is wrong in itself, or for
// somebody else.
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
		{403, "DELETE /v1/users/bob", w.alice, fmt.Sprintf(`{"password":%q}`, password)},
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
		{403, "POST /v1/messages", w.alice, `{"id":"` + newID() + `","to":{"group":"g_x"}}`},
		{404, "POST /v1/messages", w.alice, `{"id":"` + newID() + `","to":{"user":"nobody"}}`},
		{409, "POST /v1/messages", w.alice, `{"id":"` + newID() + `","to":{"user":"bob"},"payloads":[{"user":"bob","device":9,"payload":"eA=="}]}`},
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
		w.ask(t, c.status, c.call, c.token, c.body)
	}
	w.ask(t, 400, "GET /v1/ws", "", "", append(handshake[:len(handshake):len(handshake)], "Sec-WebSocket-Protocol: mqtt")...)
	for _, c := range w.witness.Spec.Calls {
		if c.Body() != nil && !isServerCall(c) {
			size := 600 << 10
			if c.Name == "putVault" {
				size = 2 << 20
			}
			w.ask(t, 413, w.line(c), w.alice, `{"x":"`+strings.Repeat("x", size)+`"}`)
		}
	}
}

// line is a request line of the call, with somebody's own path.
func (w *walk) line(c *openapitest.Call) string {
	id := "alice"
	if strings.HasPrefix(c.Path, "/v1/devices/") {
		id = "77"
	}
	return c.Method + " " + strings.NewReplacer("{id}", id, "{user}", "mallory", "{conversation}", "mallory", "{group}", "g_x", "{code}", "x", "{key}", "x", "{message}", newID(), "{device}", "77", "{upload}", "x").Replace(c.Path)
}

// full: devices, blocks and a mailbox up to their bounds.
func (w *walk) full(t *testing.T) {
	defer func(was *server) { w.server = was }(w.server)
	w.server = startWalkServer(t)
	w.register(t, "bob")
	w.register(t, "dave")
	const devices = 10
	var tokens []string
	for range devices {
		tokens = append(tokens, w.login(t, "dave"))
	}
	w.ask(t, 409, "POST /v1/devices", "", fmt.Sprintf(`{"user":"dave","password":%q}`, password))

	const blocks = 4096
	w.fill(t, blocks, "PUT /v1/users/dave/blocks/u%d", tokens[0], "")
	w.ask(t, 409, "PUT /v1/users/dave/blocks/one-more", tokens[8], "")

	payload := base64.StdEncoding.EncodeToString(bytes.Repeat([]byte{1}, 64<<10))
	client := w.client()
	const share = 64 << 20 / 4 / (64 << 10)
	for n := 0; ; n++ {
		status, out := w.try(t, client, "POST /v1/messages", tokens[8], `{"id":"`+newID()+`","to":{"user":"bob"},"payload":"`+payload+`"}`)
		if status == 507 {
			return
		}
		if status != 200 || n > 2*share {
			t.Fatalf("message %d: %d %v", n, status, out)
		}
	}
}

// elsewhere: paths and methods that are none of the document's.
func (w *walk) elsewhere(t *testing.T) {
	for _, path := range []string{"/app", "/v1", "/v1/", "/v1/users", "/v1/users/", "/v1/users/alice/blocks/", "/v2/users", "/v1/messages/ack/", "/metrics", "/debug/pprof/"} {
		if path != "/v1/users" {
			w.ask(t, 404, "GET "+path, w.alice, "")
		}
	}
	for _, c := range w.witness.Spec.Calls {
		_, path, _ := strings.Cut(w.line(c), " ")
		for _, method := range []string{"TRACE", "OPTIONS", "PROPFIND", "POST", "PUT", "DELETE", "PATCH", "GET"} {
			if w.witness.Spec.CallOf(&openapitest.Exchange{Method: method, Target: path}) == nil {
				w.ask(t, 405, method+" "+path, w.alice, "")
			}
		}
		if c.Method == http.MethodGet && c.Name != "connect" {
			w.try(t, w.client(), "HEAD "+path, w.alice, "")
		}
	}
}

// strangers: 401 wherever a token is wanted.
func (w *walk) strangers(t *testing.T) {
	for _, c := range w.witness.Spec.Calls {
		if c.Op.Responses.Status(401) == nil || c.Name == "login" {
			continue
		}
		for _, token := range []string{"", "x", w.alice[:len(w.alice)-3] + "abc"} {
			w.ask(t, 401, w.line(c), token, "")
		}
	}
}

// often: 429 for a device, for an address that logs in, and for one that
// connects and says nothing.
func (w *walk) often(t *testing.T) {
	// On a busy machine, this client cannot exceed the default rate.
	w.server = startServer(t, "--rate-requests", "0.001/1", "--failures-per-address", "1000000")
	token := w.server.people(1, "alice")["alice/1"]
	client := w.client()
	for _, c := range w.witness.Spec.Calls {
		if c.Op.Responses.Status(429) == nil || c.Op.Security != nil && len(*c.Op.Security) == 0 || c.Name == "connect" || c.Name == "login" {
			continue
		}
		for n := 0; w.witness.Seen(c.Name, 429) == 0; n++ {
			w.try(t, client, w.line(c), token, "")
			if n > 2 {
				t.Fatalf("%s is not limited", c.Name)
			}
		}
		if c.Op.Responses.Status(423) != nil && !isServerCall(c) {
			w.ask(t, 423, w.line(c), token, "", tusVersion)
		}
	}
	// Of several that compete for the only place, one gets it each second, and the rest give up.
	w.server = startServer(t, "--unauthenticated-per-address", "1")
	var competing sync.WaitGroup
	for range 8 {
		conn := w.dial(t)
		defer conn.Close()
		competing.Go(func() {
			client := &http.Client{Transport: w.witness.Through(&http.Transport{
				DialContext: func(context.Context, string, string) (net.Conn, error) { return keptOpen{conn}, nil },
			})}
			w.try(t, client, "GET /v1/ws", "", "", handshake...)
		})
	}
	competing.Wait()
}

// keptOpen is a connection that stays open when its HTTP client closes it.
type keptOpen struct{ net.Conn }

func (c keptOpen) Close() error { return c.SetReadDeadline(time.Now()) }

// crowded: 503 where as many requests are being served as may. The one place
// is held by logins, which take their time over the password.
func (w *walk) crowded(t *testing.T) {
	w.server = startWalkServer(t, "--concurrent-requests", "1")
	w.register(t, "alice")
	token := w.login(t, "alice")
	w.ask(t, 200, "GET /v1/export", w.login(t, "alice"), "") // any call below may get through, also one that answers with a file
	var hands sync.WaitGroup
	enough := make(chan struct{})
	for range 3 {
		hands.Go(func() {
			for client := w.client(); ; {
				select {
				case <-enough:
					return
				default:
					w.try(t, client, "POST /v1/devices", "", `{"user":"alice","password":"not the password"}`)
				}
			}
		})
	}
	defer hands.Wait()
	defer close(enough)
	client := w.client()
	for _, c := range w.witness.Spec.Calls {
		if c.Op.Responses.Status(503) == nil || c.Name == "connect" || c.Name == "readyz" || c.Name == "servingz" {
			continue
		}
		for n := 0; w.witness.Seen(c.Name, 503) == 0; n++ {
			w.try(t, client, w.line(c), token, "")
			if n > 5000 {
				t.Fatalf("%s is served however much there is to do", c.Name)
			}
		}
	}
	w.ask(t, 200, "GET /healthz", "", "")
	w.ask(t, 200, "GET /readyz", "", "")
}

// draining: the probes and a new WebSocket hear that the node takes no clients.
func (w *walk) draining(t *testing.T) {
	w.server = startWalkServer(t)
	client := w.client()
	if status, _ := w.try(t, client, "GET /readyz", "", "", handshake...); status != 200 {
		t.Fatalf("/readyz with the headers of an upgrade: %d", status)
	}

	w.server.ctl("drain")
	for _, line := range []string{"GET /readyz", "GET /servingz", "GET /v1/ws"} {
		if status, out := w.try(t, client, line, "", "", handshake...); status != 503 {
			t.Errorf("%s while draining: %d %v", line, status, out)
		}
	}
}

// silentWebSocket is one that never says hello.
func (w *walk) silentWebSocket(t *testing.T) net.Conn {
	t.Helper()
	return w.begin(t, "GET /v1/ws HTTP/1.1\r\nHost: x\r\n"+strings.Join(handshake, "\r\n")+"\r\n\r\n", "HTTP/1.1 101")
}

func (w *walk) dial(t *testing.T) net.Conn {
	t.Helper()
	c, err := net.Dial("tcp", w.server.address)
	if err != nil {
		t.Fatal(err)
	}
	return c
}

// begin says something on a connection of its own and wants an answer.
func (w *walk) begin(t *testing.T, text, want string) net.Conn {
	t.Helper()
	c := w.dial(t)
	if _, err := io.WriteString(c, text); err != nil {
		t.Fatal(err)
	}
	if line, err := bufio.NewReader(c).ReadString('\n'); err != nil || !strings.HasPrefix(line, want) {
		t.Fatalf("%q %v", line, err)
	}
	return c
}

// closed: nobody may register, and few may try; anybody may log in too often.
func (w *walk) closed(t *testing.T) {
	w.server = startWalkServer(t, "--registration", "closed")
	w.ask(t, 403, "POST /v1/users", "", `{"user":"alice","password":"long enough"}`)
	w.server = startServer(t, "--rate-login", "0.001/2")
	for _, call := range []string{"POST /v1/users", "POST /v1/devices"} {
		for range 2 {
			w.try(t, w.client(), call, "", `{}`)
		}
		w.ask(t, 429, call, "", `{}`)
	}
}
