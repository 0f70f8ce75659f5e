//go:build e2e

package e2e

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/coder/websocket"
)

var manyLogins = []string{"--rate-login", "100000/100000", "--failures-per-address", "1000000", "--shards", "8"}

// expectStatus makes a REST call that must have the status, and returns its body.
func (s *server) expectStatus(want int, call, token, body string) map[string]any {
	s.t.Helper()
	status, out := s.rest(call, token, body)
	if status != want {
		s.t.Fatalf("%s %s: %d %v, want %d", call, body, status, out, want)
	}
	return out
}

func credentials(user, password string) string {
	return fmt.Sprintf(`{"user":%q,"password":%q}`, user, password)
}

// expectLogin logs in as typed, which must find the account, and returns the token.
func (s *server) expectLogin(typed, password, account string) string {
	s.t.Helper()
	out := s.expectStatus(201, "POST /v1/devices", "", credentials(typed, password))
	if out["user"] != account {
		s.t.Fatalf("%s logged in as %v, want %s", typed, out["user"], account)
	}
	return fmt.Sprint(out["token"])
}

// adminCall makes a call on the admin address. It is safe for any goroutine.
func (s *server) adminCall(call, body string, out any) (status int, err error) {
	method, path, _ := strings.Cut(call, " ")
	r, err := http.NewRequestWithContext(s.t.Context(), method, "http://admin"+path, strings.NewReader(body))
	if err != nil {
		return 0, err
	}
	r.Header.Set("Content-Type", "application/json")
	answer, err := s.admin().Do(r)
	if err != nil {
		return 0, err
	}
	defer answer.Body.Close()
	if out != nil {
		err = json.NewDecoder(answer.Body).Decode(out)
	}
	return answer.StatusCode, err
}

// bulkError creates one user on the admin address, and returns the code of its error.
func (s *server) bulkError(user string) string {
	var out struct {
		Users []struct{ Error struct{ Code string } }
	}
	if status, err := s.adminCall("POST /v1/users:bulk", fmt.Sprintf(`{"users":[{"user":%q}]}`, user), &out); err != nil || len(out.Users) != 1 {
		return fmt.Sprint(status, err)
	}
	return out.Users[0].Error.Code
}

// Accounts of the first release keep working, twins included. After the upgrade they
// reserve their names, and a login finds an account in any case.
func TestCaseTwins(t *testing.T) {
	t.Parallel()
	s := newServer(t, "--rate-login", "100000/100000", "--fruitless-per-address", "1000000", "--shards", "8") // as the first release names them
	s.begin = running(firstRelease.server(t))
	s.restart()
	s.people(1, "Olga", "G_old")
	for _, user := range []string{"marta", "Marta", "Ines", ".."} {
		s.expectStatus(201, "POST /v1/users", "", credentials(user, "password of "+user))
	}
	s.stop()
	s.begin = running(binary(t))
	s.restart()

	for _, twin := range []string{"olga", "OLGA", "MARTA", "G_OLD"} {
		s.expectStatus(409, "POST /v1/users", "", credentials(twin, password))
	}
	s.expectLogin("marta", "password of marta", "marta")
	s.expectLogin("Marta", "password of Marta", "Marta")
	s.expectStatus(401, "POST /v1/devices", "", credentials("Marta", "password of marta"))
	s.expectStatus(401, "POST /v1/devices", "", credentials("MARTA", "password of marta")) // it could be either
	ines := s.expectLogin("iNES", "password of Ines", "Ines")
	s.expectStatus(201, "POST /v1/tokens", "", `{"user":"ines","device":1,"password":"password of Ines"}`)
	s.expectLogin("..", "password of ..", "..")
	s.ctl("user", "delete", "..")
	for _, user := range []string{".", "..", "märta"} {
		s.expectStatus(400, "POST /v1/users", "", credentials(user, password))
	}

	s.kill()
	s.restart()
	s.expectStatus(409, "POST /v1/users", "", credentials("ines", password))
	s.expectStatus(204, "DELETE /v1/users/Ines", ines, `{"password":"password of Ines"}`)
	s.expectStatus(201, "POST /v1/users", "", credentials("INES", password))
	s.expectLogin("Ines", password, "INES")
}

// listener is a WebSocket session that a test reads frame by frame.
type listener struct {
	t      *testing.T
	conn   *websocket.Conn
	frames []frame
}

func (s *server) listener(token string) *listener {
	s.t.Helper()
	conn, _, err := s.hello(token)
	if err != nil {
		s.t.Fatal(err)
	}
	return &listener{t: s.t, conn: conn}
}

func (l *listener) write(text string) {
	l.t.Helper()
	if err := l.conn.Write(l.t.Context(), websocket.MessageText, []byte(text)); err != nil {
		l.t.Fatal(err)
	}
}

// next skips to the next frame of a kind, such as "presence".
func (l *listener) next(kind string) (frame, error) {
	ctx, cancel := context.WithTimeout(l.t.Context(), 20*time.Second)
	defer cancel()
	for {
		for len(l.frames) > 0 {
			f := l.frames[0]
			if l.frames = l.frames[1:]; strings.Contains(f.text, `"`+kind+`":`) {
				return f, nil
			}
		}
		_, data, err := l.conn.Read(ctx)
		if err == nil {
			l.frames, err = parseFrames(string(data))
		}
		if err != nil {
			return frame{}, err
		}
	}
}

func (l *listener) expect(kind string) frame {
	l.t.Helper()
	f, err := l.next(kind)
	if err != nil {
		l.t.Fatalf("waiting for %s: %v", kind, err)
	}
	return f
}

func (l *listener) expectPresence(online bool) {
	l.t.Helper()
	if f := l.expect("presence"); f.Presence.Online != online || f.Presence.LastSeen != "" {
		l.t.Fatalf("%s, want online %t and no lastSeen", f.text, online)
	}
}

// tell sends a message, which the recipient acks, and returns the sender's receipt.
func (l *listener) tell(to *listener, user string) *receiptFrame {
	l.t.Helper()
	l.write(sendText(1, newID(), user, "hi"))
	to.write(ackText(2, to.expect("deliver").Deliver.Seq))
	return l.expect("receipt").Receipt
}

// A block hides presence at once, and ends with the blocked account. The next owner of the
// name has neither that block nor the former owner's contacts and receipts.
func TestNextOwnerIsAStranger(t *testing.T) {
	t.Parallel()
	s := startServer(t, manyLogins...)
	tokens := s.people(1, "alice", "bob", "carol")
	alice, bob := s.listener(tokens["alice/1"]), s.listener(tokens["bob/1"])
	carol := s.listener(tokens["carol/1"])
	blocks := func(want string) {
		t.Helper()
		if got := s.expectStatus(200, "GET /v1/users/carol/blocks", tokens["carol/1"], "")["users"]; fmt.Sprint(got) != want {
			t.Fatalf("carol blocks %v, want %s", got, want)
		}
	}
	sees := func(token, user string, want bool) {
		t.Helper()
		if out := s.expectStatus(200, "GET /v1/users/"+user, token, ""); (out["online"] == true) != want || out["lastSeen"] != nil {
			t.Fatalf("%v, want online %t", out, want)
		}
	}
	alice.write(`{"watch":{"users":["carol"]}}`)
	alice.expectPresence(true)
	s.expectStatus(204, "PUT /v1/users/carol/blocks/alice", tokens["carol/1"], "")
	alice.expectPresence(false)
	sees(tokens["alice/1"], "carol", false)
	blocks("[alice]")

	const contactsOnly = `{"privacy":{"lastSeen":"CONTACTS"}}`
	s.expectStatus(200, "PATCH /v1/users/bob", tokens["bob/1"], contactsOnly)
	alice.tell(bob, "bob")
	bob.tell(alice, "alice")
	sees(tokens["alice/1"], "bob", true)
	alice.write(sendText(1, newID(), "bob", "last words"))
	last := bob.expect("deliver").Deliver

	s.ctl("user", "delete", "alice")
	token := s.people(1, "alice")["alice/2"]
	s.expectStatus(200, "PATCH /v1/users/alice", token, contactsOnly)
	alice = s.listener(token)
	bob.write(readText(3, "alice", last.Order)) // before bob's actor knows of the new owner
	alice.write(`{"watch":{"users":["bob"]}}`)
	alice.expectPresence(false)
	bob.write(ackText(4, last.Seq)) // and after
	sees(token, "bob", false)
	sees(tokens["bob/1"], "alice", false)
	blocks("[]")
	alice.tell(carol, "carol")

	if r := alice.tell(bob, "bob"); r.DeliveredUpTo != last.Order+1 || r.ReadUpTo != 0 {
		t.Fatalf("the first receipt from bob is %+v", r)
	}
	sees(token, "bob", false)
	bob.tell(alice, "alice")
	sees(token, "bob", true)
	sees(tokens["bob/1"], "alice", true)
	s.expectStatus(204, "PUT /v1/users/carol/blocks/alice", tokens["carol/1"], "")
	sees(token, "carol", false)
	blocks("[alice]")
}

// Any node of a cluster lists and changes all users, and twins that race through different
// nodes have one winner.
func TestOperatorHelpsUsers(t *testing.T) {
	t.Parallel()
	c := startCluster(t, 3, manyLogins...)
	c.awaitReplicated()
	c.people(1, "first")
	a, b := c.nodes[1], c.nodes[2]
	want := []string{"first", "marta"}
	for i := range 8 {
		spellings := []string{fmt.Sprint("twin", i), fmt.Sprint("Twin", i), fmt.Sprint("TWIN", i)}
		codes := make([]string, len(spellings))
		var racing sync.WaitGroup
		for n, user := range spellings {
			racing.Go(func() {
				for try := 0; try == 0 || codes[n] == "unavailable" && try < 50; try++ { // a leader may still move
					codes[n] = c.nodes[n].bulkError(user)
				}
			})
		}
		racing.Wait()
		want = append(want, spellings[0])
	}
	a.expectStatus(201, "POST /v1/users", "", `{"user":"Marta","name":"\u001b[2J\u009b\u202e\nx","password":"`+password+`"}`)
	var listed []string
	for page := (struct {
		Users []struct{ User string }
		Next  string
		End   bool
	}{}); !page.End; {
		if status, err := b.adminCall("GET /v1/users?limit=3&after="+page.Next, "", &page); status != 200 || err != nil {
			t.Fatal(status, err)
		}
		for _, u := range page.Users {
			listed = append(listed, strings.ToLower(u.User))
		}
	}
	if slices.Sort(listed); !slices.Equal(listed, want) {
		t.Fatalf("listed %v, want %v", listed, want)
	}

	login := a.expectStatus(201, "POST /v1/devices", "", credentials("marta", password))
	token, refresh := fmt.Sprint(login["token"]), fmt.Sprintf(`{"refreshToken":%q}`, login["refreshToken"])
	session := a.listener(token)
	for _, args := range [][]string{{"list"}, {"list", "--json"}, {"show", "Marta"}, {"show", "Marta", "--json"}} {
		out, err := b.operator(append([]string{"user"}, args...))
		if err != nil || !strings.Contains(out, `\u009b\u202e\nx`) || strings.ContainsAny(out, "\x1b\u009b\u202e") || strings.Contains(out, "argon2") {
			t.Errorf("ctl user %v: %v: %q", args, err, out)
		}
	}
	b.ctlFails("did you mean Marta?", "user", "ban", "marta")

	b.ctl("user", "ban", "Marta")
	_, err := session.next("nothing")
	closed(t, "the session", err, 4101, "banned")
	_, _, err = b.hello(token)
	closed(t, "a new session", err, 4101, "banned")
	for _, r := range [][3]string{
		{"GET /v1/devices", token}, {"GET /v1/events", token}, {"POST /v1/tokens", token}, {"POST /v1/tokens", "", refresh},
		{"POST /v1/messages", token, `{"id":"` + newID() + `","to":{"user":"first"}}`}, {"POST /v1/devices", "", credentials("Marta", password)},
	} {
		if out := b.expectStatus(401, r[0], r[1], r[2]); out["reason"] != "banned" {
			t.Errorf("%s: %v", r[0], out)
		}
	}
	if out := b.expectStatus(401, "POST /v1/devices", "", credentials("Marta", "a wrong password")); out["reason"] != nil {
		t.Errorf("a stranger learns of the ban: %v", out)
	}
	b.ctl("user", "unban", "Marta")
	a.expectStatus(201, "POST /v1/tokens", "", refresh)

	b.ctlFails("standard input", "user", "password", "Marta", "on the command line")
	reset := exec.CommandContext(t.Context(), binary(t), "ctl", "--admin", b.adminAddress(), "user", "password", "Marta")
	reset.Stdin = strings.NewReader("\uFEFFa new password\r\n")
	if out, err := reset.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	a.expectStatus(401, "POST /v1/devices", "", credentials("Marta", password))
	second := a.expectLogin("Marta", "a new password", "Marta")
	b.ctl("user", "unlink", "Marta", "1")
	b.ctlFails("no such device", "user", "unlink", "Marta", "1")
	a.expectStatus(401, "GET /v1/devices", token, "")
	b.ctl("user", "delete", "Marta")
	a.expectStatus(401, "GET /v1/devices", second, "")
	b.ctlFails("no such user", "user", "show", "Marta")
}

// An issuer's ids are exact, and its tokens do not get a banned user back in.
func TestBanWithAnIssuer(t *testing.T) {
	t.Parallel()
	k := newKey(t, "one")
	i := newIssuer(t, k)
	s := startServer(t, i.flags()...)
	login := func(user string) (int, map[string]any) {
		return s.rest("POST /v1/devices", i.token(k, user, 0, time.Hour), "{}")
	}
	for _, user := range []string{"Ann", "ann", "Bob"} {
		eventually(t, user+" logs in", func() error { // once the node has fetched the keys
			if status, out := login(user); status != 201 || out["user"] != user {
				return fmt.Errorf("%d %v", status, out)
			}
			return nil
		})
	}
	s.ctl("user", "ban", "Ann")
	if status, out := login("Ann"); status != 401 || out["reason"] != "banned" {
		t.Errorf("login: %d %v", status, out)
	}
	_, _, err := s.hello(i.token(k, "Ann", 1, time.Hour))
	closed(t, "an issuer's token", err, 4101, "banned")
	ann := i.token(k, "ann", 1, time.Hour)
	s.expectStatus(200, "GET /v1/devices", ann, "")
	s.expectStatus(204, "PUT /v1/users/ann/blocks/bob", ann, "")
	if got := fmt.Sprint(s.expectStatus(200, "GET /v1/users/ann/blocks", ann, "")["users"]); got != "[bob]" {
		t.Errorf("blocked: %s", got)
	}
}
