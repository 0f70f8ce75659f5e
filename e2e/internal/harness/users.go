//go:build linux

package harness

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"testing"
)

// CreateUser returns the token of a new user's only device.
func (s *Server) CreateUser(user string) (token string) {
	for _, token = range s.People(1, user) {
		break
	}
	return token
}

// LookupBody returns the body of a user lookup. The body lists the users in more, and one generated name for each
// number in the range [from, to).
func LookupBody(from, to int, more ...string) string {
	for i := from; i < to; i++ {
		more = append(more, fmt.Sprintf("%064d", i))
	}
	return JSON(map[string]any{"users": more})
}

// SignUp registers a user, and makes the client a device of that user.
func (c *REST) SignUp(t *testing.T, user, invitation string) *REST {
	t.Helper()
	var device struct{ Token string }
	if err := errors.Join(
		c.Call(t.Context(), "POST", "/v1/users", fmt.Sprintf(`{"user":%q,"name":"Name","password":"correct horse","invite":%q}`, user, invitation), nil),
		c.Call(t.Context(), "POST", "/v1/devices", fmt.Sprintf(`{"user":%q,"password":"correct horse","deviceName":"phone"}`, user), &device),
	); err != nil {
		t.Fatal(err)
	}
	c.Token = device.Token
	return c
}

// LogIn links a device of bob. The string more is appended to the JSON fields of the request.
func (s *Server) LogIn(more string) (int, map[string]any) {
	s.T.Helper()
	return s.REST("POST /v1/devices", "", `{"user":"bob","password":"correct horse"`+more+`}`)
}

// AddDevice is a login that must succeed.
func (s *Server) AddDevice() map[string]any {
	s.T.Helper()
	status, device := s.LogIn("")
	if status != http.StatusCreated {
		s.T.Fatalf("a login: %d %v", status, device)
	}
	return device
}

// BulkUsers creates users, each given in JSON, in one call of the admin API.
func (s *Server) BulkUsers(users ...string) (made []struct {
	Devices []struct{ Token, RefreshToken string }
	Error   any
},
) {
	s.T.Helper()
	response, err := s.Admin().Post("http://admin/v1/users:bulk", "application/json", strings.NewReader(`{"users":[`+strings.Join(users, ",")+`]}`))
	if err != nil {
		s.T.Fatal(err)
	}
	defer response.Body.Close()
	if err := json.NewDecoder(response.Body).Decode(&struct{ Users any }{&made}); err != nil || len(made) != len(users) {
		s.T.Fatalf("%s: %d users, %v", response.Status, len(made), err)
	}
	return made
}

// Register makes an account without a device.
func Register(t *testing.T, s *Server, user, password string) {
	t.Helper()
	body, err := json.Marshal(map[string]string{"user": user, "name": strings.ToUpper(user[:1]) + user[1:], "password": password})
	if err != nil {
		t.Fatal(err)
	}
	resp, err := http.Post(s.URL("/v1/users"), "application/json", bytes.NewReader(body))
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusCreated {
		t.Fatalf("register %s: %s", user, resp.Status)
	}
}

// PostJSON posts a body and reads the answer.
func PostJSON(t *testing.T, s *Server, path, token string, body, answer any) {
	t.Helper()
	b, err := json.Marshal(body)
	if err != nil {
		t.Fatal(err)
	}
	req, err := http.NewRequestWithContext(t.Context(), http.MethodPost, s.URL(path), bytes.NewReader(b))
	if err != nil {
		t.Fatal(err)
	}
	req.Header.Set("Content-Type", "application/json")
	req.Header.Set("Authorization", "Bearer "+token)
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	if resp.StatusCode >= 300 {
		t.Fatalf("POST %s: %s", path, resp.Status)
	}
	if err := json.NewDecoder(resp.Body).Decode(answer); err != nil {
		t.Fatal(err)
	}
}

// LinkDevice links another device of the user, and returns the device's token.
func LinkDevice(t *testing.T, s *Server, user, password string) string {
	t.Helper()
	var made struct{ Token string }
	PostJSON(t, s, "/v1/devices", "", map[string]string{"user": user, "password": password, "deviceName": "curl"}, &made)
	return made.Token
}

// People creates users through the first node, once every Raft group has its intended leader.
// Replication finishes earlier, and a shard may refuse a new user or device during a leadership
// transfer.
func (c *Cluster) People(devices int, users ...string) map[string]string {
	c.T.Helper()
	Eventually(c.T, "leadership has been handed over", func() error {
		st, text, err := c.Nodes[0].Status()
		if err == nil && slices.ContainsFunc(st.Groups, func(g GroupStatus) bool { return len(g.Wanted) == 0 || g.Leader != g.Wanted[0] }) {
			err = errors.New(text)
		}
		return err
	})
	return c.Nodes[0].People(devices, users...)
}

// ExpectStatus makes a REST call that must have the status, and returns its body.
func (s *Server) ExpectStatus(want int, call, token, body string) map[string]any {
	s.T.Helper()
	status, out := s.REST(call, token, body)
	if status != want {
		s.T.Fatalf("%s %s: %d %v, want %d", call, body, status, out, want)
	}
	return out
}

// Credentials returns the body of a login.
func Credentials(user, password string) string {
	return fmt.Sprintf(`{"user":%q,"password":%q}`, user, password)
}

// ExpectLogin logs in with a name as the user typed it, checks that the server finds the given account, and returns the
// token.
func (s *Server) ExpectLogin(typed, password, account string) string {
	s.T.Helper()
	out := s.ExpectStatus(201, "POST /v1/devices", "", Credentials(typed, password))
	if out["user"] != account {
		s.T.Fatalf("%s logged in as %v, want %s", typed, out["user"], account)
	}
	return fmt.Sprint(out["token"])
}

// Password is the password of the users that the harness registers.
const Password = "correct horse battery"

// Register returns the status of a registration, or 0 if the node does not listen.
func (s *Server) Register(user string) int {
	c := NewREST(s.Address, "")
	defer c.HTTP.CloseIdleConnections()
	response, err := c.Request(s.T.Context(), "POST", "/v1/users", JSON(map[string]string{"user": user, "name": user, "password": "correct horse"}), "Content-Type: application/json")
	if err != nil {
		return 0
	}
	response.Body.Close()
	return response.StatusCode
}

// People creates users through the admin API, each with the given number of devices. It returns the
// tokens, keyed by "user/device".
func (s *Server) People(devices int, users ...string) map[string]string {
	s.T.Helper()
	type one struct {
		User    string `json:"user"`
		Devices int    `json:"devices"`
	}
	var body struct {
		Users []one `json:"users"`
	}
	for _, u := range users {
		body.Users = append(body.Users, one{u, devices})
	}
	response, err := s.Admin().Post("http://admin/v1/users:bulk", "application/json", strings.NewReader(JSON(body)))
	if err != nil {
		s.T.Fatal(err)
	}
	defer response.Body.Close()
	var made struct {
		Users []struct {
			User    string `json:"user"`
			Devices []struct {
				Device uint32 `json:"device"`
				Token  string `json:"token"`
			} `json:"devices"`
			Error json.RawMessage `json:"error"`
		} `json:"users"`
	}
	text, err := io.ReadAll(response.Body)
	if err != nil || json.Unmarshal(text, &made) != nil {
		s.T.Fatalf("%s %s %v", response.Status, text, err)
	}
	tokens := map[string]string{}
	for _, u := range made.Users {
		if u.Error != nil {
			s.T.Fatalf("%s, after %d devices: %s", u.User, len(u.Devices), u.Error)
		}
		for _, d := range u.Devices {
			tokens[fmt.Sprintf("%s/%d", u.User, d.Device)] = d.Token
		}
	}
	if len(tokens) != devices*len(users) {
		s.T.Fatalf("%s: %d tokens for %d users", response.Status, len(tokens), len(made.Users))
	}
	return tokens
}
