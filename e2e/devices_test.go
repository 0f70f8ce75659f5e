//go:build e2e

package e2e

import (
	"encoding/base64"
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"testing"
)

// logIn links a device of bob, with more members for the request's body.
func (s *server) logIn(more string) (int, map[string]any) {
	s.t.Helper()
	return s.rest("POST /v1/devices", "", `{"user":"bob","password":"correct horse"`+more+`}`)
}

// addDevice is a login that must succeed.
func (s *server) addDevice() map[string]any {
	s.t.Helper()
	status, device := s.logIn("")
	if status != http.StatusCreated {
		s.t.Fatalf("a login: %d %v", status, device)
	}
	return device
}

func (s *server) bulkUsers(users ...string) (made []struct {
	Devices []struct{ Token, RefreshToken string }
	Error   any
},
) {
	s.t.Helper()
	response, err := s.admin().Post("http://admin/v1/users:bulk", "application/json", strings.NewReader(`{"users":[`+strings.Join(users, ",")+`]}`))
	if err != nil {
		s.t.Fatal(err)
	}
	defer response.Body.Close()
	if err := json.NewDecoder(response.Body).Decode(&struct{ Users any }{&made}); err != nil || len(made) != len(users) {
		s.t.Fatalf("%s: %d users, %v", response.Status, len(made), err)
	}
	return made
}

// Two of Bob's devices stay away while his phone acks everything. They are told what they
// missed, one by a stream and one by a poll, and only until they have acked.
func TestAbsentDevicesAreToldWhatTheySkipped(t *testing.T) {
	t.Parallel()
	s := startServer(t, "--mailbox-entries", "16")
	tokens := s.people(3, "alice", "bob")
	alice := s.client(tokens["alice/1"])
	take := func(device string) (skipped any) {
		_, page := s.rest("GET /v1/messages", tokens[device], "")
		s.rest("POST /v1/messages/ack", tokens[device], fmt.Sprintf(`{"seq":%q}`, page["next"]))
		return page["skipped"]
	}
	take("bob/2")
	for i := range 7 {
		alice.send(t, "bob", fmt.Sprint(i))
		if skipped := take("bob/1"); skipped != nil {
			t.Fatalf("the phone skipped %v", skipped)
		}
	}
	s.kill()
	s.restart()

	if first, second := take("bob/2"), take("bob/2"); first != "3" || second != nil {
		t.Errorf("polls skipped %v, then %v", first, second)
	}
	st := s.stream(tokens["bob/3"], "")
	st.next("welcome")
	for i := 3; i < 7; i++ {
		if text := st.text(); text != fmt.Sprint(i) {
			t.Errorf("the stream has %s, want %d", text, i)
		}
	}
	if e := st.next("drained"); !strings.Contains(e.data, `"skipped":"3"`) {
		t.Errorf("drained is %s", e.data)
	}
}

// Bob is imported without a device, reinstalls his app at the limit of devices, and loses a phone.
func TestDevicesComeAndGo(t *testing.T) {
	t.Parallel()
	s := startServer(t, "--rate-login", "1000/1000")
	made := s.bulkUsers(`{"user":"bob","password":"correct horse","devices":0}`, `{"user":"alice"}`)
	if len(made[0].Devices) != 0 || len(made[1].Devices) != 1 {
		t.Fatalf("bulk made %+v", made)
	}
	refresh := func(token any) (int, map[string]any) {
		return s.rest("POST /v1/tokens", "", fmt.Sprintf(`{"refreshToken":%q}`, token))
	}
	_, renewed := refresh(made[1].Devices[0].RefreshToken)
	s.client(fmt.Sprint(renewed["token"])).send(t, "bob", "waiting")

	removed := s.addDevice()
	var lost map[string]any
	for range 9 {
		lost = s.addDevice()
	}
	if status, p := s.logIn(""); status != http.StatusConflict || len(p["devices"].([]any)) != 10 {
		t.Fatalf("the eleventh login: %d %v", status, p)
	}
	_, phone := s.logIn(`,"replaceOldest":true`)
	st := s.stream(fmt.Sprint(phone["token"]), "")
	st.next("welcome")
	if text := st.text(); text != "waiting" {
		t.Errorf("the backlog is %q", text)
	}

	reading := s.stream(fmt.Sprint(lost["token"]), "")
	reading.next("welcome")
	for e := range reading.events {
		if e.name == "drained" {
			break
		}
	}
	status, p := s.rest("PUT /v1/users/bob/password", fmt.Sprint(phone["token"]), `{"old":"correct horse","new":"battery staple","logoutOthers":true}`)
	if status != http.StatusNoContent {
		t.Fatalf("logoutOthers: %d %v", status, p)
	}
	var last event
	for last = range reading.events {
	}
	if c, err := last.closing(); err != nil || c.Code != 4103 {
		t.Errorf("the lost phone's stream ended with %+v", last)
	}

	own := fmt.Sprint(phone["refreshToken"])
	for token, want := range map[any]int{own: 201, own + "A": 401, "nonsense": 401, removed["refreshToken"]: 401, lost["refreshToken"]: 401} {
		if status, p := refresh(token); status != want {
			t.Errorf("a refresh got %d %v, want %d", status, p, want)
		}
	}
	if strings.Contains(s.logged(), own) {
		t.Error("a refresh token is in the log")
	}
}

// The queue for password checks takes 16 from one client, but the operator has no limit.
func TestBulkTakesManyPasswords(t *testing.T) {
	t.Parallel()
	s := startServer(t)
	var users []string
	for i := range 60 {
		users = append(users, fmt.Sprintf(`{"user":"u%d","password":"correct horse"}`, i))
	}
	for i, u := range s.bulkUsers(users...) {
		if u.Error != nil {
			t.Errorf("user %d: %v", i, u.Error)
		}
	}
}

// Bob loses his phone, logs in on a new one and unlinks the old one. Monday's messages must reach the
// new phone, also if an SDK of release 0.8 asks for no backlog.
func TestNewPhoneGetsWhatWaitedForTheLostOne(t *testing.T) {
	t.Parallel()
	s := startServer(t)
	alice := s.client(s.people(1, "alice")["alice/1"])
	register(t, s, "bob", "correct horse")
	shop := s.backend(t, s.apiKey())
	lost := s.addDevice()

	for how, link := range map[string]func() map[string]any{
		"a login":    s.addDevice,
		"a backend":  func() map[string]any { return shop.call(201, "POST /users/bob/devices", "{}") },
		"an old SDK": func() map[string]any { _, d := s.logIn(`,"backlog":false,"replaceOldest":true`); return d },
	} {
		alice.send(t, "bob", "before "+how)
		phone := link()
		token := fmt.Sprint(phone["token"])
		s.expectStatus(204, fmt.Sprint("DELETE /v1/devices/", lost["device"]), token, "")

		page := s.expectStatus(200, "GET /v1/messages", token, "")
		if want := base64.StdEncoding.EncodeToString([]byte("before " + how)); !strings.Contains(fmt.Sprint(page), want) {
			t.Errorf("after %s, the mailbox is %v", how, page)
		}
		lost = phone
	}
}
