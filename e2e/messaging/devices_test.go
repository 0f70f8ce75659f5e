//go:build linux

package messaging

import (
	"encoding/base64"
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/rookery-im/rookery/e2e/internal/harness"
)

// Two of Bob's devices stay away while his phone acks everything. They are told what they
// missed, one by a stream and one by a poll, and only until they have acked.
func TestAbsentDevicesAreToldWhatTheySkipped(t *testing.T) {
	t.Parallel()
	s := harness.StartServer(t, "--mailbox-entries", "16")
	tokens := s.People(3, "alice", "bob")
	alice := s.Client(tokens["alice/1"])
	take := func(device string) (skipped any) {
		_, page := s.REST("GET /v1/messages", tokens[device], "")
		s.REST("POST /v1/messages/ack", tokens[device], fmt.Sprintf(`{"seq":%q}`, page["next"]))
		return page["skipped"]
	}
	take("bob/2")
	for i := range 7 {
		alice.Send(t, "bob", fmt.Sprint(i))
		if skipped := take("bob/1"); skipped != nil {
			t.Fatalf("the phone skipped %v", skipped)
		}
	}
	s.Kill()
	s.Restart()

	if first, second := take("bob/2"), take("bob/2"); first != "3" || second != nil {
		t.Errorf("polls skipped %v, then %v", first, second)
	}
	st := s.Stream(tokens["bob/3"], "")
	st.Next("welcome")
	for i := 3; i < 7; i++ {
		if text := st.Text(); text != fmt.Sprint(i) {
			t.Errorf("the stream has %s, want %d", text, i)
		}
	}
	if e := st.Next("drained"); !strings.Contains(e.Data, `"skipped":"3"`) {
		t.Errorf("drained is %s", e.Data)
	}
}

// Bob is imported without a device, reinstalls his app at the limit of devices, and loses a phone.
func TestDevicesComeAndGo(t *testing.T) {
	t.Parallel()
	s := harness.StartServer(t, "--rate-login", "1000/1000")
	made := s.BulkUsers(`{"user":"bob","password":"correct horse","devices":0}`, `{"user":"alice"}`)
	if len(made[0].Devices) != 0 || len(made[1].Devices) != 1 {
		t.Fatalf("bulk made %+v", made)
	}
	refresh := func(token any) (int, map[string]any) {
		return s.REST("POST /v1/tokens", "", fmt.Sprintf(`{"refreshToken":%q}`, token))
	}
	_, renewed := refresh(made[1].Devices[0].RefreshToken)
	s.Client(fmt.Sprint(renewed["token"])).Send(t, "bob", "waiting")

	removed := s.AddDevice()
	var lost map[string]any
	for range 9 {
		lost = s.AddDevice()
	}
	if status, p := s.LogIn(""); status != http.StatusConflict || len(p["devices"].([]any)) != 10 {
		t.Fatalf("the eleventh login: %d %v", status, p)
	}
	_, phone := s.LogIn(`,"replaceOldest":true`)
	st := s.Stream(fmt.Sprint(phone["token"]), "")
	st.Next("welcome")
	if text := st.Text(); text != "waiting" {
		t.Errorf("the backlog is %q", text)
	}

	reading := s.Stream(fmt.Sprint(lost["token"]), "")
	reading.Next("welcome")
	for e := range reading.Events {
		if e.Name == "drained" {
			break
		}
	}
	status, p := s.REST("PUT /v1/users/bob/password", fmt.Sprint(phone["token"]), `{"old":"correct horse","new":"battery staple","logoutOthers":true}`)
	if status != http.StatusNoContent {
		t.Fatalf("logoutOthers: %d %v", status, p)
	}
	var last harness.Event
	for last = range reading.Events {
	}
	if c, err := last.Closing(); err != nil || c.Code != 4103 {
		t.Errorf("the lost phone's stream ended with %+v", last)
	}

	own := fmt.Sprint(phone["refreshToken"])
	for token, want := range map[any]int{own: 201, own + "A": 401, "nonsense": 401, removed["refreshToken"]: 401, lost["refreshToken"]: 401} {
		if status, p := refresh(token); status != want {
			t.Errorf("a refresh got %d %v, want %d", status, p, want)
		}
	}
	if strings.Contains(s.Logged(), own) {
		t.Error("a refresh token is in the log")
	}
}

// The queue for password checks accepts at most 16 requests from one client, but this limit does not apply to the operator.
func TestBulkTakesManyPasswords(t *testing.T) {
	t.Parallel()
	s := harness.StartServer(t)
	var users []string
	for i := range 60 {
		users = append(users, fmt.Sprintf(`{"user":"u%d","password":"correct horse"}`, i))
	}
	for i, u := range s.BulkUsers(users...) {
		if u.Error != nil {
			t.Errorf("user %d: %v", i, u.Error)
		}
	}
}

// Bob loses his phone, logs in on a new one and unlinks the old one. The messages that were queued for the old phone
// must reach the new one, even if the login sets the field backlog, which the server ignores.
func TestNewPhoneGetsWhatWaitedForTheLostOne(t *testing.T) {
	t.Parallel()
	s := harness.StartServer(t)
	alice := s.Client(s.People(1, "alice")["alice/1"])
	harness.Register(t, s, "bob", "correct horse")
	shop := s.Backend(t, s.APIKey())
	lost := s.AddDevice()

	for how, link := range map[string]func() map[string]any{
		"a login":    s.AddDevice,
		"a backend":  func() map[string]any { return shop.Call(201, "POST /users/bob/devices", "{}") },
		"an old SDK": func() map[string]any { _, d := s.LogIn(`,"backlog":false,"replaceOldest":true`); return d },
	} {
		alice.Send(t, "bob", "before "+how)
		phone := link()
		token := fmt.Sprint(phone["token"])
		s.ExpectStatus(204, fmt.Sprint("DELETE /v1/devices/", lost["device"]), token, "")

		page := s.ExpectStatus(200, "GET /v1/messages", token, "")
		if want := base64.StdEncoding.EncodeToString([]byte("before " + how)); !strings.Contains(fmt.Sprint(page), want) {
			t.Errorf("after %s, the mailbox is %v", how, page)
		}
		lost = phone
	}
}
