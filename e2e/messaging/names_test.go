//go:build linux

package messaging

import (
	"encoding/json"
	"fmt"
	"net/http"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/rookery-im/rookery/e2e/internal/harness"
)

var manyLogins = []string{"--rate-login", "100000/100000", "--failures-per-address", "1000000", "--shards", "8"}

// adminCall makes a call on the admin address. It is safe for any goroutine.
func adminCall(s *harness.Server, call, body string, out any) (status int, err error) {
	method, path, _ := strings.Cut(call, " ")
	r, err := http.NewRequestWithContext(s.T.Context(), method, "http://admin"+path, strings.NewReader(body))
	if err != nil {
		return 0, err
	}
	r.Header.Set("Content-Type", "application/json")
	answer, err := s.Admin().Do(r)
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
func bulkError(s *harness.Server, user string) string {
	var out struct {
		Users []struct{ Error struct{ Code string } }
	}
	if status, err := adminCall(s, "POST /v1/users:bulk", fmt.Sprintf(`{"users":[{"user":%q}]}`, user), &out); err != nil || len(out.Users) != 1 {
		return fmt.Sprint(status, err)
	}
	return out.Users[0].Error.Code
}

// A block hides presence at once, and ends with the blocked account. The next owner of the
// name has neither that block nor the former owner's contacts and receipts.
func TestNextOwnerIsAStranger(t *testing.T) {
	t.Parallel()
	s := harness.StartServer(t, manyLogins...)
	tokens := s.People(1, "alice", "bob", "carol")
	alice, bob := s.Listener(tokens["alice/1"]), s.Listener(tokens["bob/1"])
	carol := s.Listener(tokens["carol/1"])
	blocks := func(want string) {
		t.Helper()
		if got := s.ExpectStatus(200, "GET /v1/users/carol/blocks", tokens["carol/1"], "")["users"]; fmt.Sprint(got) != want {
			t.Fatalf("carol blocks %v, want %s", got, want)
		}
	}
	sees := func(token, user string, want bool) {
		t.Helper()
		if out := s.ExpectStatus(200, "GET /v1/users/"+user, token, ""); (out["online"] == true) != want || out["lastSeen"] != nil {
			t.Fatalf("%v, want online %t", out, want)
		}
	}
	alice.Write(`{"watch":{"users":["carol"]}}`)
	alice.ExpectPresence(true)
	s.ExpectStatus(204, "PUT /v1/users/carol/blocks/alice", tokens["carol/1"], "")
	alice.ExpectPresence(false)
	sees(tokens["alice/1"], "carol", false)
	blocks("[alice]")

	const contactsOnly = `{"privacy":{"lastSeen":"CONTACTS"}}`
	s.ExpectStatus(200, "PATCH /v1/users/bob", tokens["bob/1"], contactsOnly)
	alice.Tell(bob, "bob")
	bob.Tell(alice, "alice")
	sees(tokens["alice/1"], "bob", true)
	alice.Write(harness.SendText(1, harness.NewID(), "bob", "last words"))
	last := bob.Expect("deliver").Deliver

	s.Ctl("user", "delete", "alice", "--yes")
	token := s.People(1, "alice")["alice/2"]
	s.ExpectStatus(200, "PATCH /v1/users/alice", token, contactsOnly)
	alice = s.Listener(token)
	bob.Write(harness.ReadText(3, "alice", last.Order)) // before bob's actor knows of the new owner
	alice.Write(`{"watch":{"users":["bob"]}}`)
	alice.ExpectPresence(false)
	bob.Write(harness.AckText(4, last.Seq)) // and after
	sees(token, "bob", false)
	sees(tokens["bob/1"], "alice", false)
	blocks("[]")
	alice.Tell(carol, "carol")

	if r := alice.Tell(bob, "bob"); r.DeliveredUpTo != last.Order+1 || r.ReadUpTo != 0 {
		t.Fatalf("the first receipt from bob is %+v", r)
	}
	sees(token, "bob", false)
	bob.Tell(alice, "alice")
	sees(token, "bob", true)
	sees(tokens["bob/1"], "alice", true)
	s.ExpectStatus(204, "PUT /v1/users/carol/blocks/alice", tokens["carol/1"], "")
	sees(token, "carol", false)
	blocks("[alice]")
}

// Any node of a cluster can list and change all users. If different nodes concurrently register ids that differ only in
// case, exactly one succeeds.
func TestOperatorHelpsUsers(t *testing.T) {
	t.Parallel()
	c := harness.StartCluster(t, 3, manyLogins...)
	c.AwaitReplicated()
	c.People(1, "first")
	a, b := c.Nodes[1], c.Nodes[2]
	want := []string{"first", "marta"}
	for i := range 8 {
		spellings := []string{fmt.Sprint("twin", i), fmt.Sprint("Twin", i), fmt.Sprint("TWIN", i)}
		codes := make([]string, len(spellings))
		var racing sync.WaitGroup
		for n, user := range spellings {
			racing.Go(func() {
				for try := 0; try == 0 || codes[n] == "unavailable" && try < 50; try++ { // a leader may still move
					codes[n] = bulkError(c.Nodes[n], user)
				}
			})
		}
		racing.Wait()
		want = append(want, spellings[0])
	}
	a.ExpectStatus(201, "POST /v1/users", "", `{"user":"Marta","name":"\u001b[2J\u009b\u202e\nx","password":"`+harness.Password+`"}`)
	var listed []string
	for page := (struct {
		Users []struct{ User string }
		Next  string
		End   bool
	}{}); !page.End; {
		if status, err := adminCall(b, "GET /v1/users?limit=3&after="+page.Next, "", &page); status != 200 || err != nil {
			t.Fatal(status, err)
		}
		for _, u := range page.Users {
			listed = append(listed, strings.ToLower(u.User))
		}
	}
	if slices.Sort(listed); !slices.Equal(listed, want) {
		t.Fatalf("listed %v, want %v", listed, want)
	}

	login := a.ExpectStatus(201, "POST /v1/devices", "", harness.Credentials("marta", harness.Password))
	token, refresh := fmt.Sprint(login["token"]), fmt.Sprintf(`{"refreshToken":%q}`, login["refreshToken"])
	session := a.Listener(token)
	for _, args := range [][]string{{"list"}, {"list", "--json"}, {"show", "Marta"}, {"show", "Marta", "--json"}} {
		out, err := b.Operator(append([]string{"user"}, args...))
		if err != nil || !strings.Contains(out, `\u009b\u202e\nx`) || strings.ContainsAny(out, "\x1b\u009b\u202e") || strings.Contains(out, "argon2") {
			t.Errorf("ctl user %v: %v: %q", args, err, out)
		}
	}
	b.CtlFails("did you mean Marta?", "user", "ban", "marta")

	b.Ctl("user", "ban", "Marta")
	_, err := session.Next("nothing")
	harness.ExpectClosed(t, "the session", err, 4101, "banned")
	_, _, err = b.Hello(token)
	harness.ExpectClosed(t, "a new session", err, 4101, "banned")
	for _, r := range [][3]string{
		{"GET /v1/devices", token}, {"GET /v1/events", token}, {"POST /v1/tokens", token}, {"POST /v1/tokens", "", refresh},
		{"POST /v1/messages", token, `{"id":"` + harness.NewID() + `","to":{"user":"first"}}`}, {"POST /v1/devices", "", harness.Credentials("Marta", harness.Password)},
	} {
		if out := b.ExpectStatus(401, r[0], r[1], r[2]); out["reason"] != "banned" {
			t.Errorf("%s: %v", r[0], out)
		}
	}
	if out := b.ExpectStatus(401, "POST /v1/devices", "", harness.Credentials("Marta", "a wrong password")); out["reason"] != nil {
		t.Errorf("a stranger learns of the ban: %v", out)
	}
	b.Ctl("user", "unban", "Marta")
	a.ExpectStatus(201, "POST /v1/tokens", "", refresh)

	b.CtlFails("standard input", "user", "password", "Marta", "on the command line")
	reset := exec.CommandContext(t.Context(), harness.Binary(), "ctl", "--admin", b.AdminAddress(), "user", "password", "Marta")
	reset.Stdin = strings.NewReader("\uFEFFa new password\r\n")
	if out, err := reset.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	a.ExpectStatus(401, "POST /v1/devices", "", harness.Credentials("Marta", harness.Password))
	second := a.ExpectLogin("Marta", "a new password", "Marta")
	b.Ctl("user", "unlink", "Marta", "1", "--yes")
	b.CtlFails("no such device", "user", "unlink", "Marta", "1", "--yes")
	a.ExpectStatus(401, "GET /v1/devices", token, "")
	b.Ctl("user", "delete", "Marta", "--yes")
	a.ExpectStatus(401, "GET /v1/devices", second, "")
	b.CtlFails("no such user", "user", "show", "Marta")
}

// User ids from an issuer are case-sensitive, and the issuer's tokens do not let a banned user back in.
func TestBanWithAnIssuer(t *testing.T) {
	t.Parallel()
	k := harness.NewIssuerKey(t, "one")
	i := harness.NewIssuer(t, k)
	s := harness.StartServer(t, i.Flags()...)
	login := func(user string) (int, map[string]any) {
		return s.REST("POST /v1/devices", i.Token(k, user, 0, time.Hour), "{}")
	}
	for _, user := range []string{"Ann", "ann", "Bob"} {
		harness.Eventually(t, user+" logs in", func() error { // once the node has fetched the keys
			if status, out := login(user); status != 201 || out["user"] != user {
				return fmt.Errorf("%d %v", status, out)
			}
			return nil
		})
	}
	s.Ctl("user", "ban", "Ann")
	if status, out := login("Ann"); status != 401 || out["reason"] != "banned" {
		t.Errorf("login: %d %v", status, out)
	}
	_, _, err := s.Hello(i.Token(k, "Ann", 1, time.Hour))
	harness.ExpectClosed(t, "an issuer's token", err, 4101, "banned")
	ann := i.Token(k, "ann", 1, time.Hour)
	s.ExpectStatus(200, "GET /v1/devices", ann, "")
	s.ExpectStatus(204, "PUT /v1/users/ann/blocks/bob", ann, "")
	if got := fmt.Sprint(s.ExpectStatus(200, "GET /v1/users/ann/blocks", ann, "")["users"]); got != "[bob]" {
		t.Errorf("blocked: %s", got)
	}
}
