//go:build linux

package messaging

import (
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/coder/websocket"

	"github.com/rookery-im/rookery/e2e/internal/harness"
)

// Accounts, devices and sessions work with only an external issuer's tokens, while its keys rotate
// and its server fails.
func TestOutsideIssuer(t *testing.T) {
	t.Parallel()
	one, two, three := harness.NewIssuerKey(t, "one"), harness.NewIssuerKey(t, "two"), harness.NewIssuerKey(t, "three")
	i := harness.NewIssuer(t, one)
	// The test retries hello until a key is known, which exceeds the default failure limit.
	s := harness.StartServer(t, append(i.Flags(), "--failures-per-address", "100000")...)

	for _, call := range []string{"POST /v1/users", "POST /v1/devices"} {
		if status, out := s.REST(call, "", `{"user":"alice","password":"correct horse"}`); status != 403 || out["reason"] != "outside_issuer" {
			t.Errorf("%s by password: %d %v", call, status, out)
		}
	}
	proof := i.Token(one, "alice", 0, time.Minute)
	status, own := s.REST("POST /v1/devices", proof, `{"deviceName":"phone"}`)
	if status != 201 || own["user"] != "alice" || own["device"] != 1.0 {
		t.Fatalf("link a device: %d %v", status, own)
	}
	if status, out := s.REST("POST /v1/tokens", proof, `{"device":1}`); status != 201 || out["token"] == "" {
		t.Errorf("a token by the issuer's: %d %v", status, out)
	}
	_, _, err := s.Hello(proof)
	harness.ExpectClosed(t, "hello without a device", err, 4101, "names no device")
	if _, w, err := s.Hello(own["token"].(string)); err != nil || w.User != "alice" {
		t.Errorf("hello by Rookery's own token: %v %v", w, err)
	}
	old := i.Token(one, "alice", 1, time.Hour)
	if _, w, err := s.Hello(old); err != nil || w.User != "alice" || w.Device != 1 {
		t.Fatalf("hello by the issuer's token: %v %v", w, err)
	}
	if status, out := s.REST("GET /v1/devices", old, ""); status != 200 || len(out["devices"].([]any)) != 1 {
		t.Errorf("REST by the issuer's token: %d %v", status, out)
	}
	_, _, err = s.Hello(i.Token(one, "alice", 2, time.Hour))
	harness.ExpectClosed(t, "a device that is not linked", err, 4101, "")
	_, _, err = s.Hello(i.Token(harness.IssuerKey{ID: "one", Private: two.Private}, "alice", 1, time.Hour))
	harness.ExpectClosed(t, "forged", err, 4101, "signature")

	// A session ends with its token.
	conn, _, err := s.Hello(i.Token(one, "alice", 1, 2*time.Second))
	if err != nil {
		t.Fatal(err)
	}
	for err == nil {
		_, _, err = conn.Read(t.Context())
	}
	harness.ExpectClosed(t, "after the token expired", err, 4101, "")

	// The first token with a new key makes the server fetch the key set, and is never rejected as
	// invalid.
	i.Publish(one, two)
	fresh := i.Token(two, "alice", 1, time.Hour)
	harness.Eventually(t, "a new key is known", func() error {
		_, _, err := s.Hello(fresh)
		if err != nil && websocket.CloseStatus(err) != 1013 {
			t.Fatalf("before it is known: %v", err)
		}
		return err
	})
	if _, _, err := s.Hello(old); err != nil {
		t.Errorf("the older key: %v", err)
	}
	// The old key is withdrawn, which the server sees at its next fetch.
	i.Publish(two, three)
	harness.Eventually(t, "a third key is known", func() error {
		_, _, err := s.Hello(i.Token(three, "alice", 1, time.Hour))
		return err
	})
	harness.Eventually(t, "the first key is not trusted any more", func() error {
		_, _, err := s.Hello(old)
		if websocket.CloseStatus(err) != 4101 {
			return fmt.Errorf("%w", err)
		}
		return nil
	})
	if _, _, err := s.Hello(own["token"].(string)); err != nil {
		t.Errorf("Rookery's own token: %v", err)
	}

	// While the issuer is down, known keys keep working, also after a restart. Without any keys, the
	// issuer's tokens must be retried later, and Rookery's own tokens still work.
	i.Fail(true)
	if _, _, err := s.Hello(i.Token(two, "alice", 1, time.Hour)); err != nil {
		t.Errorf("while the issuer is down: %v", err)
	}
	s.Stop()
	s.Restart()
	if _, _, err := s.Hello(i.Token(two, "alice", 1, time.Hour)); err != nil {
		t.Errorf("after a restart while the issuer is down: %v", err)
	}
	s.AwaitStatus("cannot load issuer-keys")
	s.Stop()
	if err := os.Remove(s.DataDir() + "/issuer-keys.json"); err != nil {
		t.Fatal(err)
	}
	s.Start()
	harness.Eventually(t, "Rookery's own token after a restart", func() error {
		_, _, err := s.Hello(own["token"].(string))
		return err
	})
	_, _, err = s.Hello(i.Token(two, "alice", 1, time.Hour))
	harness.ExpectClosed(t, "no keys yet", err, 1013, "")
	if status, _ := s.REST("GET /readyz", "", ""); status != 503 {
		t.Errorf("ready without keys: %d", status)
	}
	s.ExpectStatus(200, "GET /servingz", "", "")
	s.AwaitStatus("logins with the identity provider fail")
	i.Fail(false)
	s.WaitReady()
	if _, _, err := s.Hello(i.Token(two, "alice", 1, time.Hour)); err != nil {
		t.Errorf("with keys again: %v", err)
	}

	if status, out := s.REST("DELETE /v1/users/alice", own["token"].(string), `{"token":"`+i.Token(two, "bob", 0, time.Minute)+`"}`); status != 403 || out["reason"] != "wrong_password" {
		t.Errorf("delete by another's token: %d %v", status, out)
	}
	if status, out := s.REST("DELETE /v1/users/alice", own["token"].(string), `{"token":"`+i.Token(two, "alice", 0, time.Minute)+`"}`); status != 204 {
		t.Errorf("delete: %d %v", status, out)
	}
	text, err := os.ReadFile(s.Log.Name())
	if err != nil {
		t.Fatal(err)
	}
	if strings.Contains(string(text), "eyJ") {
		t.Error("the log contains a token")
	}
	t.Logf("%d fetches of the key set", i.Fetched())
}
