//go:build linux

package messaging

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/rsa"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/rookery-im/rookery/e2e/internal/harness"
)

// A real node notifies through a real UnifiedPush server, and another implementation decrypts.
// Wherever nothing may arrive, a later notification shows that the node has had its chance.
func TestPushThroughNtfy(t *testing.T) {
	t.Parallel()
	const delay = 3 * time.Second
	service := newNtfy(t)
	s := harness.StartServer(t, "--shards", "4", "--push-allow-networks", "127.0.0.1", "--push-delay", delay.String(), "--log-level", "debug")
	recipients := []string{"crash", "burst", "acking", "silent", "muting", "member", "callee", "dead"}
	tokens := s.People(1, append(recipients, "alice", "carol")...)
	alice, carol := tokens["alice/1"], tokens["carol/1"]
	for _, user := range recipients {
		s.ExpectStatus(204, "PUT /v1/push", tokens[user+"/1"], service.subscription(user))
	}
	send := func(from, to, push string) {
		t.Helper()
		s.ExpectStatus(200, "POST /v1/messages", from, fmt.Sprintf(`{"id":%q,"to":%s,"payload":"c2VjcmV0","push":%q}`, harness.NewID(), harness.ConversationText(to), push))
	}

	// The job, the targets and the VAPID key survive kill -9, and the job outlasts an outage of the service.
	key := s.ExpectStatus(200, "GET /v1/push/vapid", alice, "")["publicKey"]
	send(alice, "crash", "NORMAL")
	s.AwaitLogged("connection refused")
	s.Kill()
	service.start()
	s.Restart()
	const whole = `{"type":"message","user":"crash","device":1,"conversation":{"user":"alice"},"badge":1}`
	if got := service.expect("crash", "message alice")[0]; got != whole {
		t.Errorf("got %s, want %s", got, whole)
	}
	if after := s.ExpectStatus(200, "GET /v1/push/vapid", alice, "")["publicKey"]; after != key {
		t.Errorf("the VAPID key has changed from %s to %s", key, after)
	}

	acking, silent := s.Listener(tokens["acking/1"]), s.Listener(tokens["silent/1"])
	began := time.Now()
	send(alice, "acking", "NORMAL")
	s.ExpectStatus(204, "POST /v1/messages/ack", tokens["acking/1"], fmt.Sprintf(`{"seq":"%d"}`, acking.Expect("deliver").Deliver.Seq))
	ackedInTime := time.Since(began) < delay
	send(alice, "silent", "NORMAL")
	silent.Expect("deliver")

	for range 10 {
		send(alice, "burst", "NORMAL")
	}
	service.expect("burst", "message alice")
	send(carol, "burst", "URGENT")
	service.expect("burst", "message alice", "message carol")

	s.ExpectStatus(204, "PUT /v1/conversations/alice/mute", tokens["muting/1"], "")
	send(alice, "muting", "URGENT")
	send(carol, "muting", "NORMAL")

	group := fmt.Sprint(s.ExpectStatus(201, "POST /v1/groups", alice, `{"members":["member"]}`)["group"])
	send(carol, "member", "NONE")
	send(alice, group, "NORMAL")
	s.ExpectStatus(204, "POST /v1/signals", alice, `{"to":{"user":"callee"},"bytes":"AA==","wake":true}`)

	// ntfy answers 404 for a path that is no topic.
	s.ExpectStatus(204, "PUT /v1/push", tokens["dead/1"], service.subscription("dead/no/topic"))
	send(alice, "dead", "NORMAL")
	s.AwaitLogged("dropped a dead push target")
	send(carol, "dead", "URGENT")

	service.expect("silent", "message alice")
	harness.Eventually(t, "the push queue is empty", func() error { return s.Metric(`rookery_jobs_queued{queue="push"}`, 0) })
	if ackedInTime {
		service.expect("acking")
	}
	service.expect("burst", "message alice", "message carol")
	service.expect("muting", "message carol")
	service.expect("member", "message "+group)
	service.expect("callee", "call alice")
	if err := s.Metric(`rookery_push_attempts_total{outcome="gone",service="webpush"}`, 1); err != nil {
		t.Errorf("the dead target was kept: %v", err)
	}
	if strings.Contains(s.Logged(), "upcrash") {
		t.Error("the log shows an endpoint")
	}
}

// The settings reach both vendors' senders. The doubles with the vendors' checks are in outbound/push.
func TestPushSettingsOfAPNsAndFCM(t *testing.T) {
	t.Parallel()
	requests := make(chan string, 16)
	vendor := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/token" {
			fmt.Fprint(w, `{"access_token":"granted","expires_in":3599}`)
			return
		}
		body, _ := io.ReadAll(r.Body)
		requests <- fmt.Sprint(r.Proto, " ", r.URL.Path, " ", r.Header.Get("apns-topic"), " ", r.Header.Get("Authorization"), " ", string(body))
	}))
	vendor.Config.Protocols = new(http.Protocols)
	vendor.Config.Protocols.SetHTTP1(true)
	vendor.Config.Protocols.SetUnencryptedHTTP2(true)
	vendor.Start()
	t.Cleanup(vendor.Close)

	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	pkcs8 := func(key any, err error) string {
		check(err)
		der, err := x509.MarshalPKCS8PrivateKey(key)
		check(err)
		return string(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: der}))
	}
	file := func(text string) string { // as saved on Windows
		path := filepath.Join(t.TempDir(), "key")
		check(os.WriteFile(path, []byte("\ufeff"+strings.ReplaceAll(text, "\n", "\r\n")), 0o600))
		return path
	}
	account := harness.JSON(map[string]string{
		"type": "service_account", "project_id": "chat", "client_email": "push@example.org", "token_uri": vendor.URL + "/token", "private_key": pkcs8(rsa.GenerateKey(rand.Reader, 1024)),
	})
	s := harness.StartServer(t, "--shards", "4", "--push-fcm-url", vendor.URL, "--push-fcm-credentials-file", file(account),
		"--push-apns-url", vendor.URL, "--push-apns-key-file", file(pkcs8(ecdsa.GenerateKey(elliptic.P256(), rand.Reader))),
		"--push-apns-key-id", "ABC123DEFG", "--push-apns-team-id", "DEF123GHIJ", "--push-apns-topic", "org.example.chat")
	alice := s.Client(s.CreateUser("alice"))
	for _, c := range []struct{ user, target, want string }{
		{"iphone", `{"apns":{"token":"00fc","sandbox":true}}`, "HTTP/2.0 /3/device/00fc org.example.chat bearer ey"},
		{"android", `{"fcm":{"token":"a:b"},"badges":true}`, "/v1/projects/chat/messages:send  Bearer granted"},
	} {
		stopped := s.CreateUser(c.user + "-off")
		s.ExpectStatus(204, "PUT /v1/push", stopped, c.target)
		s.ExpectStatus(204, "DELETE /v1/push", stopped, "")
		s.ExpectStatus(204, "PUT /v1/push", s.CreateUser(c.user+"-off-former"), c.target)
		tokens := s.People(2, c.user)
		s.ExpectStatus(204, "PUT /v1/push", tokens[c.user+"/1"], c.target)
		for _, suffix := range []string{"-off", "-off-former", ""} {
			alice.Send(t, c.user+suffix, "hi")
		}
		expect := func(want string) {
			t.Helper()
			select {
			case got := <-requests:
				if !strings.Contains(got, c.want) || !strings.Contains(got, want) || strings.Contains(got, c.user+"-off") {
					t.Errorf("got %s, want %s and %s", got, c.want, want)
				}
			case <-time.After(harness.WaitTimeout):
				t.Fatalf("nothing was sent to %s", c.user)
			}
		}
		expect(c.user)
		s.ExpectStatus(204, "POST /v1/conversations/alice/dismiss", tokens[c.user+"/2"], `{"orders":["1"]}`)
		expect(`{"aps":{"badge":0}}`)
	}
}
