package node

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"testing"

	"github.com/rookery-im/rookery/internal/testing/waittest"
)

func post(t *testing.T, url, token, body string) (int, []byte) {
	t.Helper()
	req, err := http.NewRequest(http.MethodPost, url, bytes.NewBufferString(body))
	if err != nil {
		t.Fatal(err)
	}
	req.Header.Set("Content-Type", "application/json")
	if token != "" {
		req.Header.Set("Authorization", "Bearer "+token)
	}
	req.Close = true
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	answer, err := io.ReadAll(resp.Body)
	if err != nil {
		t.Fatal(err)
	}
	return resp.StatusCode, answer
}

// startReady starts a node and waits until it serves.
func startReady(t *testing.T, change func(*Config)) *Node {
	t.Helper()
	n := start(t, change)
	waittest.For(t, "the node is ready", n.Ready)
	return n
}

// Users created in bulk get valid tokens, even when registration is closed. One
// failure does not stop the others.
func TestBulkUsers(t *testing.T) {
	t.Parallel()
	n := startReady(t, func(c *Config) { c.Registration = "closed" })
	defer func() {
		if err := n.Drain(); err != nil {
			t.Error(err)
		}
	}()
	admin := "http://" + n.AdminAddr() + "/v1/users:bulk"
	status, answer := post(t, admin, "", `{"users":[{"user":"a"},{"user":"b","devices":3},{"user":"a"}]}`)
	if status != http.StatusOK {
		t.Fatalf("%d %s", status, answer)
	}
	var made struct {
		Users []struct {
			Devices []struct {
				Device uint32
				Token  string
			}
			Error *struct{ Code string }
		}
	}
	if err := json.Unmarshal(answer, &made); err != nil {
		t.Fatal(err)
	}
	if len(made.Users) != 3 || len(made.Users[1].Devices) != 3 || made.Users[1].Error != nil {
		t.Fatalf("got %s", answer)
	}
	// Either of the two requests for the name may win, but only one does.
	first, second := made.Users[0], made.Users[2]
	if first.Error != nil {
		first, second = second, first
	}
	if first.Error != nil || len(first.Devices) != 1 || second.Error == nil || second.Error.Code != "already_exists" || len(second.Devices) != 0 {
		t.Errorf("one name made twice: %+v, %+v", first, second)
	}
	for i, d := range made.Users[1].Devices {
		if d.Device != uint32(i+1) {
			t.Errorf("device %d is number %d", i+1, d.Device)
		}
		if status, answer := post(t, "http://"+n.Addr()+"/v1/tokens", d.Token, `{}`); status != http.StatusCreated {
			t.Errorf("the token of device %d: %d %s", d.Device, status, answer)
		}
	}
}

// A user can log in by password only if it was created with one.
func TestBulkPasswords(t *testing.T) {
	t.Parallel()
	n := startReady(t, nil)
	defer func() {
		if err := n.Drain(); err != nil {
			t.Error(err)
		}
	}()
	admin := "http://" + n.AdminAddr() + "/v1/users:bulk"
	if status, answer := post(t, admin, "", `{"users":[{"user":"a"},{"user":"b","password":"correct horse"}]}`); status != http.StatusOK {
		t.Fatalf("%d %s", status, answer)
	}
	login := "http://" + n.Addr() + "/v1/devices"
	for password, want := range map[string]int{"": http.StatusBadRequest, "correct horse": http.StatusUnauthorized} {
		if status, answer := post(t, login, "", fmt.Sprintf(`{"user":"a","password":%q}`, password)); status != want {
			t.Errorf("login without a password by %q: %d %s", password, status, answer)
		}
	}
	if status, answer := post(t, login, "", `{"user":"b","password":"correct horse"}`); status != http.StatusCreated {
		t.Errorf("login: %d %s", status, answer)
	}
}
